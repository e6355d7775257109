/** `drover upgrade` and its rehearsal under a controller that protects workloads. */
import { expect, test } from '@jest/globals'
import { rehearse } from '../../../../src/inspect/rehearsal/rehearse.ts'
import { readSnapshot } from '../../../../src/inspect/rehearsal/snapshot.ts'
import type { Transport } from '../../../../src/base/process.ts'
import { decideOnce } from '../../../../src/controller/decide-once.ts'
import { explainNode } from '../../../support/cli/explain.ts'
import { NEW, settingsFor } from '../../../support/controller/harness.ts'
import { storyOf } from '../../../support/controller/story-kit.ts'
import { PROTECT } from '../../../support/controller/supervision-kit.ts'
import { type Cluster, createCluster, flat } from './harness.ts'

async function protectedCluster(): Promise<Cluster> {
  const workloads = [
    { name: 'ledger', replicas: 1, minAvailable: 1 },
    { name: 'web', replicas: 4 },
  ]
  const cluster = await createCluster({ installed: false, cluster: { workloads } })
  await storyOf(cluster).begin(undefined, PROTECT)
  await cluster.wait(() => false, 5_000)
  return cluster
}

test('a single replica under minAvailable: 1 neither prevents nor blocks the upgrade', async () => {
  const cluster = await protectedCluster()
  const { sandbox } = cluster
  const hasDetachedPod = (): boolean =>
    sandbox.server.peekAll('pods').some(({ metadata }) => metadata.labels?.['drover.io/detached'])

  const run = cluster.start(`--to ${NEW} --yes`)
  expect(await cluster.wait(hasDetachedPod)).toBe(true)
  const midway = await sandbox.finish(
    readSnapshot(sandbox.process('laptop', 'admin'), settingsFor()),
  )
  const { code } = await run.done()

  expect([code, cluster.versions()]).toEqual([0, [NEW]])
  expect(rehearse(midway)).toMatchObject({ left: [], blockers: [], refused: [] })
})

test('with the strategy Recreate, both the check and the rehearsal find it blocked', async () => {
  const cluster = await protectedCluster()
  await storyOf(cluster).patch('/apis/apps/v1/namespaces/default/deployments/ledger', {
    spec: { strategy: { type: 'Recreate', rollingUpdate: null } },
  })

  const { code, out } = await cluster.run(`--to ${NEW} --dry-run`)

  expect(code).toBe(3)
  expect(flat(out)).toMatch(/ERROR BudgetNeverAllows.*Not ready.*default\/ledger never allows/)
})

test('explain names a blocking budget, also to a reader who may not list workloads', async () => {
  const cluster = await protectedCluster()
  const { sandbox } = cluster
  const s = storyOf(cluster)
  await s.patch('/apis/policy/v1/namespaces/default/poddisruptionbudgets/ledger', {
    spec: { minAvailable: null, maxUnavailable: 0 },
  })
  await cluster.run(`--to ${NEW} --yes --no-wait --ignore-check-errors`)
  const blockedNode = () =>
    ['agent-1', 'agent-2'].find(
      (name) => s.cordoned(name) && s.nodeStatus('agent-plan', name)?.reason === 'DrainBlocked',
    )
  await s.until('the drain is blocked', () => blockedNode() !== undefined)
  const node = blockedNode() ?? ''
  const own = sandbox.process('laptop', 'admin')
  const restricted: Transport = {
    watch: (request, signal) => own.transport.watch(request, signal),
    send: async (request, signal) =>
      /\/(deployments|statefulsets|daemonsets|services)$/.test(request.path)
        ? { status: 403, body: {} }
        : own.transport.send(request, signal),
  }

  for (const transport of [own.transport, restricted]) {
    const seen = await sandbox.finish(
      decideOnce({ ...own, transport }, settingsFor(), undefined, { node }),
    )
    expect(explainNode(node, seen.cluster, seen.decision)?.join()).toContain('ledger never allows')
  }
})
