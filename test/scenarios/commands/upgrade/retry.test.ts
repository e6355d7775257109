import { expect, test } from '@jest/globals'
import { NEW } from '../../../support/controller/harness.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { patchPlans, supervisedCluster } from './rollback-kit.ts'

const isNotRed = { path: '.metadata.labels.health', operator: 'notIn', values: ['red'] }
const object = { apiVersion: 'v1', kind: 'Node', name: 'server-1', expect: [isNotRed] }
const gates = [{ name: 'health', at: ['NodeStart'], stableFor: '1m', object }]

test.each([
  ['passes', 'green', 0],
  ['has closed since the failure', 'red', 3],
])('the exit code after a retry whose gate %s', async (_, health, code) => {
  const cluster = await supervisedCluster({ cluster: { servers: 1, agents: 0 } })
  const { trouble } = cluster.sandbox.machines.get('server-1')!
  const upgrade = () => cluster.run(`--to ${NEW} --yes --timeout 10m`)
  await cluster.apply(rolloutPolicy({ failure: { retries: 0 }, gates }))
  await cluster.patch('/api/v1/nodes/server-1', { metadata: { labels: { health: 'green' } } })
  trouble.payload = { refusal: 'Busy' }
  expect(await upgrade()).toMatchObject({ code: 3 })
  trouble.payload = {}

  await cluster.patch('/api/v1/nodes/server-1', { metadata: { labels: { health } } })
  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/retry': '1' } } }, [
    'server-plan',
  ])

  expect(await upgrade()).toMatchObject({ code })
})

test('the Plan does not stall again between the claim of a retry and its record', async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 1, agents: 3 } })
  const agents = [...cluster.sandbox.machines.values()].filter(({ spec }) => spec.role === 'agent')
  await cluster.apply(rolloutPolicy({ failure: { retries: 0 } }))
  for (const { trouble } of agents) trouble.payload = { refusal: 'Busy' }
  expect(await cluster.run(`--to ${NEW} --yes`)).toMatchObject({ code: 3 })
  for (const { trouble } of agents) trouble.payload = {}
  const before = cluster.sandbox.history.length

  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/retry': '1' } } }, [
    'agent-plan',
  ])
  expect(await cluster.wait(() => cluster.complete('agent-plan'))).toBe(true)

  const stalled = cluster.sandbox.history
    .slice(before)
    .filter(({ ref, after }) => ref.resource === 'plans' && ref.name === 'agent-plan' && after)
    .map(({ after }) => (after as ReturnType<typeof cluster.plan>)?.status?.conditions)
    .map((conditions) => conditions?.find(({ type }) => type === 'Stalled')?.status)
  expect(stalled.filter((status, i) => status !== stalled[i - 1])).toEqual(['True', 'False'])
})
