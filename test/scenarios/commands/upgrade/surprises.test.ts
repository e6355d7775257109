/** What `drover upgrade` must leave out or refuse. */
import { expect, test } from '@jest/globals'
import { check } from '../../../support/check/kit.ts'
import { agentPlan, NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { storyOf } from '../../../support/controller/story-kit.ts'
import { PLANS } from '../../../support/names.ts'
import { channels, createCluster, flat } from './harness.ts'

test.each([
  [{ 'liqo.io/type': 'virtual-node' }, 'virtual-node.liqo.io/not-allowed'],
  [{}, 'virtual-kubelet.io/provider'],
])('a virtual node with the labels %j and the taint %s is left out', async (labels, key) => {
  const virtual = { labels, taints: [{ key, value: 'true', effect: 'NoSchedule' } as const] }
  const cluster = await createCluster({
    cluster: { machine: (spec) => (spec.name === 'agent-2' ? { ...spec, ...virtual } : spec) },
  })
  const s = storyOf(cluster)

  const { code, out } = await cluster.run(`--to ${NEW} --yes`)

  expect([code, s.cordons('agent-2'), s.runs('agent-2')]).toEqual([0, 0, 0])
  expect(flat(out)).toContain('These nodes are virtual, so they are left out: agent-2.')
  expect(JSON.stringify(s.plan('agent-plan')?.spec)).not.toContain(key)
  expect((await cluster.run(`--to ${NEW} --yes`)).out).toContain('Nothing was changed')
})

test('a drain that would block itself is refused', async () => {
  const template = { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } }
  const workloads = [{ name: 'search', replicas: 2, maxUnavailable: 1, template }]
  const cluster = await createCluster({ cluster: { workloads } })

  const { code, out } = await cluster.run(`--to ${NEW} --yes`)

  expect([code, cluster.writes()]).toEqual([3, []])
  expect(flat(out)).toContain('The drain of agent-1 cannot end: PodDisruptionBudget default/search')
})

test('Plans for Git carry no start request', async () => {
  const cluster = await createCluster()
  await cluster.apply(serverPlan({}, { 'drover.io/start': NEW, 'drover.io/paused': 'true' }))

  const { out } = await cluster.run(`--to ${NEW} --dry-run -o yaml`)

  expect([out.includes('kind: Plan'), out.match(/drover\.io\/.*/g)]).toEqual([true, null])
})

test('a release that the channel has withdrawn is pinned only on request', async () => {
  const versions = { stable: NEW }
  const cluster = await createCluster({ outside: channels(versions), installed: false })
  cluster.controller(undefined, { SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '61s' })
  const spec = { version: undefined, channel: 'https://channels.example/channels/stable' }
  await cluster.wait(() => false, 5000)
  await cluster.apply(serverPlan(spec))
  await cluster.apply(agentPlan(spec, { 'drover.io/paused': 'true' }))
  await cluster.wait(() => cluster.complete('server-plan'))
  versions.stable = OLD
  await cluster.wait(() => false, 240_000)
  await cluster.patch(`${PLANS}/agent-plan`, {
    metadata: { annotations: { 'drover.io/paused': null } },
  })

  const refused = await cluster.run(`--to ${NEW} --yes`)
  expect([refused.code, cluster.writes()]).toEqual([3, []])
  expect(flat(refused.out)).toContain('has withdrawn v1.33.4')

  expect((await cluster.run(`--to ${NEW} --yes --ignore-check-errors`)).code).toBe(0)
})

test('the check says that a node has failed and is cordoned', async () => {
  const cluster = await createCluster()
  cluster.sandbox.machines.get('agent-2')!.trouble.programFailures = 99
  await cluster.run(`--to ${NEW} --yes`)

  const { findings, passed } = await check(cluster, { to: NEW })

  expect(findings.find(({ code }) => code === 'NodeFailed')?.message).toBe(
    `the upgrade of node agent-2 to ${NEW} has failed (JobFailed), and the node is cordoned`,
  )
  expect(JSON.stringify(passed)).not.toContain('cordoned')
})
