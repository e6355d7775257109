/** What `drover upgrade` and `drover rollback` do about a release that starts, but does harm. */
import { expect, test } from '@jest/globals'
import { whenAborted } from '../../../../src/base/abort.ts'
import { NEW } from '../../../support/controller/harness.ts'
import { AUTO, PROTECT } from '../../../support/controller/supervision-kit.ts'
import type { Cluster } from './harness.ts'
import { cordoned, supervisedCluster, upgraded } from './rollback-kit.ts'

const workloads = [{ name: 'shop', replicas: 3, readyAfterMs: 2000 }]

const runsNewRelease = ({ sandbox }: Cluster, node: string): boolean =>
  sandbox.machines.get(node)?.running === NEW

// After k3s-io/k3s#9776.
test('agents that are lost after the server stop the upgrade, and a rollback repairs them', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 2 } }, PROTECT)
  for (const { spec, trouble } of cluster.sandbox.machines.values())
    Object.defineProperty(trouble, 'notReady', {
      get: () => spec.role === 'agent' && runsNewRelease(cluster, 'server-1'),
    })

  const { code, out } = await cluster.run(`--to ${NEW} --yes --timeout 20m -o json`)

  expect([code, out]).toEqual([3, expect.stringMatching(/degraded: .*agent-1.*Undo the upgrade/)])
  expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
  expect([runsNewRelease(cluster, 'server-1'), cordoned(cluster)]).toEqual([false, []])
})

test('under Protect, a cluster that is degraded after the last node fails the upgrade', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 0 } }, PROTECT)
  cluster.sandbox.releases.set(NEW, 'chart')

  const { code, out } = await cluster.run(`--to ${NEW} --yes -o json`)

  expect([code, JSON.parse(out)]).toMatchObject([3, { outcome: 'Degraded' }])
})

test('under Report, the result names an application that did not return', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 1, workloads } }, AUTO)
  cluster.sandbox.programs.set('registry.example/app', () => Promise.resolve(1))

  const { code, out } = await cluster.run(`--to ${NEW} --yes -o json`)

  expect([code, JSON.parse(out)]).toMatchObject([
    0,
    {
      message: expect.stringContaining('lack more pods than before: Deployment default/shop has'),
      workloadsNotReturned: [{ name: 'Deployment/default/shop' }],
    },
  ])
})

test('under Protect, a rollback starts no pod on the bad release', async () => {
  const cluster = await upgraded(
    await supervisedCluster({ cluster: { agents: 2, workloads } }, PROTECT),
  )
  const startedOn: (string | undefined)[] = []
  cluster.sandbox.programs.set('registry.example/app', async (_pod, { running }, { killed }) => {
    startedOn.push(running)
    await whenAborted(killed)
    return 0
  })

  const { code, out } = await cluster.run('rollback --yes')

  expect(startedOn).not.toContain(NEW)
  expect([code, out]).toEqual([0, expect.stringContaining('drained only if safe')])
})
