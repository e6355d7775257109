/**
 * Nodes that are played in series end when they would end one by one, for a fraction of the
 * decisions.
 */
import { expect, test } from '@jest/globals'
import { durationsFor } from '../../../../src/inspect/rehearsal/durations.ts'
import { runDecisionSteps } from '../../../../src/inspect/rehearsal/decision-loop.ts'
import type { Snapshot } from '../../../../src/inspect/rehearsal/snapshot.ts'
import { aNode, aPlan, aPolicy, aServer, aWorld } from '../../../support/rollout/build.ts'

const AGENTS = 45
const ROUND_MS = 80_000

const SERVERS = {
  nodeSelector: { matchLabels: { 'node-role.kubernetes.io/control-plane': 'true' } },
}
const OTHERS = {
  nodeSelector: {
    matchExpressions: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'DoesNotExist' }],
  },
}
/** Not the upgrade image, so that batches have to include a prepare Job. */
const prepare = { image: 'mirror/rke2-upgrade', args: ['prepare', 'servers'] }
const waves = [
  { name: 'canary', size: 1, soak: '1h' },
  { name: 'third', size: '33%', soak: '30m' },
  { name: 'half', size: '50%', approval: 'Manual' },
]

test.each([
  ['four at a time', 4, undefined],
  [
    'in windows of a policy, with a lead',
    2,
    { windows: [{ start: '0 22 * * *', duration: '30m' }], lead: '10m' },
  ],
  ['in waves that soak', 3, { waves }],
  ['in a budget that is smaller than the concurrency', 6, { budget: { maxUnavailable: 3 } }],
])('%s', (_, concurrency, policy) => {
  const nodes = Array.from({ length: AGENTS }, (_none, i) =>
    i === 0 ? aServer('server') : aNode(`agent-${i}`),
  )
  const plans = [aPlan('servers', SERVERS), aPlan('agents', { ...OTHERS, concurrency, prepare })]
  const { exact, quick } = play({
    plans,
    nodes,
    policies: policy === undefined ? [] : [aPolicy({ planNames: ['agents'], ...policy })],
  })
  expect([exact.left.size, quick.left.size]).toEqual([0, 0])
  expect(Math.abs((quick.endMs ?? 0) - (exact.endMs ?? 0))).toBeLessThanOrEqual(2 * ROUND_MS)
  expect(quick.count).toBeLessThan(exact.count / 2)
})

test('nodes that a person has cordoned do not make room in a budget for others', () => {
  const nodes = Array.from({ length: AGENTS }, (_, i) =>
    aNode(`agent-${i}`, { unschedulable: i < 6 }),
  )
  const policies = [aPolicy({ planNames: ['agents'], budget: { maxUnavailable: 3 } })]
  const { exact, quick } = play({ plans: [aPlan('agents', { concurrency: 5 })], nodes, policies })
  expect([...exact.left.values()]).toEqual([AGENTS - 6])
  expect(quick.left).toEqual(exact.left)
})

test('nodes that the guards allow are played in series, whatever their version and their annotations', () => {
  const nodes = Array.from({ length: AGENTS }, (_, i) =>
    aNode(`agent-${i}`, { hold: 'false', kubeletVersion: `v1.32.${i}+rke2r1` }),
  )
  const skipped = [
    aNode('held', { hold: 'true' }),
    aNode('newer', { kubeletVersion: 'v1.34.1+rke2r1' }),
  ]
  const { exact, quick } = play({
    plans: [aPlan('agents', { concurrency: 3 })],
    nodes: [...nodes, ...skipped],
  })
  expect(quick.count).toBeLessThan(exact.count / 2)
  expect(Math.abs((quick.endMs ?? 0) - (exact.endMs ?? 0))).toBeLessThanOrEqual(2 * ROUND_MS)
  expect([...quick.leftNodes.values()]).toEqual([['held', 'newer']])
})

/** Node by node, and in series. */
function play(world: Parameters<typeof aWorld>[0]) {
  const snapshot: Snapshot = {
    state: aWorld(world),
    pods: new Map(),
    budgets: [],
    daemonSets: new Set(),
    readyMs: [],
  }
  const run = (inSeries: boolean) => {
    const decisions = runDecisionSteps(snapshot, durationsFor(snapshot, 'usual', 1), {
      batched: inSeries,
    })
    for (let count = 0; ; count++) {
      const next = decisions.next()
      if (next.done === true) return { count, ...next.value }
    }
  }
  return { exact: run(false), quick: run(true) }
}
