/** A retry accepts what is down at that moment, and nothing else. */
import { expect, test } from '@jest/globals'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { aNode } from '../../../support/rollout/build.ts'
import { done, fault, off, play, type Script } from './play.ts'

const STOP = { minutes: 12, policy: { health: { onDegraded: 'Stop' } } }
const RETRY = { 'drover.io/retry': 'now' }
const names = (count: number) => Array.from({ length: count }, (_, index) => `edge-${index}`)
const outage = (count: number, more: Partial<NodeView> = {}) => [
  ...names(count).map((name) => off(name, more)),
  aNode('next'),
]

function afterRetry(before: Partial<Script>, after: Partial<Script> = {}) {
  const stopped = play({ ...STOP, ...before })
  expect(stopped.status.leadingHold?.reason).toBe('ClusterDegraded')
  const { health } = stopped.planState
  return play({ ...STOP, ...before, ...after, health, annotations: RETRY }).status.leadingHold
}

test.each([
  [40, 'Unknown'],
  [41, 'Unknown'],
  [200, 'False'],
] as const)('it continues past %d nodes with Ready=%s, also under a new leader', (count, ready) => {
  const nodes = outage(count, { ready })
  expect(afterRetry({ nodes: () => nodes }, { leaderAt: 3 })?.reason ?? '').not.toMatch(/^Cluster/)
})

test('a workload that breaks later stops the rollout again', () => {
  const faults = (minute: number) => (minute < 1 ? [] : [fault()])
  expect(afterRetry({ nodes: () => outage(50) }, { faults })?.message).toMatch(/: broken(; it|$)/)
})

test('so does a node that has recovered in between', () => {
  const nodes = (minute: number) => [
    ...outage(50),
    minute >= 1 && minute < 5 ? done('last') : off('last'),
  ]
  expect(afterRetry({ nodes: () => nodes(0) }, { nodes })?.message).toContain(
    'degraded: node last is not Ready; it continues',
  )
})
