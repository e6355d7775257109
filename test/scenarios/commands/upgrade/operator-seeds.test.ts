/** Histories in which the simulation of an operator has found a fault. */
import { expect, test } from '@jest/globals'
import type { MachineSpec } from '../../../../src/sandbox/machines/model.ts'
import { NEW, OLD } from '../../../support/controller/harness.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { installs, patchPlans, requesting, supervisedCluster, upgraded } from './rollback-kit.ts'

const LATER = 'v1.33.5+rke2r1'

test('a rollback also removes the later release that an earlier failure left on disk', async () => {
  const env = { DROVER_SUPERVISE: 'Off', DROVER_SUPERVISE_IMAGE: 'drover:1' }
  const cluster = await supervisedCluster({ cluster: { agents: 0 } }, env)
  const server = cluster.sandbox.machines.get('server-1')!
  server.trouble.dieAfterReplace = 1
  const upgrade = cluster.start(`--to ${LATER} --yes`)
  await cluster.wait(() => server.onDisk === LATER)
  server.trouble.programFailures = Infinity
  await upgrade.done()
  await cluster.apply(rolloutPolicy({ supervise: 'Auto' }))
  expect((await cluster.run(`--to ${NEW} --yes`)).out).toContain('drover --context prod rollback')

  const { code } = await cluster.run('rollback --yes')

  expect({ code, onDisk: server.onDisk }).toEqual({ code: 0, onDisk: OLD })
})

test('the cluster is not up to date while a Job installs another release', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 0 } })
  cluster.sandbox.releases.set(NEW, 'crash')
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  await cluster.wait(() => cluster.sandbox.machines.get('server-1')?.onDisk === NEW)

  const { code, err } = await cluster.run(`--to ${OLD} --yes`)

  expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('is upgrading server-1') })
})

test('a rollback of the agents neither hides the Job of a server nor its earlier version', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 1 } })
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  await cluster.wait(() => installs(cluster).length > 0)
  expect((await cluster.run('rollback agent-plan --yes')).out).not.toContain('The cluster is back')
  await patchPlans(cluster, requesting(null), ['agent-plan'])
  await upgraded(cluster)

  expect([(await cluster.run('rollback --yes')).code, cluster.versions()]).toEqual([0, [OLD]])
})

test('an agent that has joined is not taken to the old version of another', async () => {
  const machine = (spec: MachineSpec) =>
    spec.role === 'server' ? { ...spec, version: LATER } : spec
  const cluster = await supervisedCluster({ cluster: { agents: 1, machine } })
  await upgraded(cluster, `--to ${LATER}`)
  cluster.sandbox.machine({ name: 'agent-2', role: 'agent', version: NEW })
  await cluster.wait(() => installs(cluster).includes(`agent-2 ${LATER}`))

  const { code, err } = await cluster.run('rollback agent-plan --yes')

  expect([code, err]).toEqual([1, expect.stringContaining('joined since: agent-2')])
})
