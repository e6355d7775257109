/** `status.history`: how long upgrades took, also after the nodes' records are gone. */
import { expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import {
  actions,
  aFailed,
  aNode,
  aPlan,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  NOW,
} from '../../../support/rollout/build.ts'

const written = (world: Parameters<typeof decide>[0]) =>
  actions(decide(world), 'writeStatus')[0]?.status.history
const taken = {
  node: 'a',
  version: 'v1.33.4-rke2r1',
  claimedAt: '2026-03-02T11:00:00Z',
  startedAt: '2026-03-02T11:10:00Z',
}
const label = 'plan.upgrade.cattle.io/p'

test('a node that was in flight at the last write and is done now has the time of this write', () => {
  const plan = aPlan('p', {}, { status: { history: [taken], applying: ['a'] } })
  const nodes = [aNode('a', { labels: { [label]: hashOf(plan) } }), aNode('b')]
  expect(written(aWorld({ plans: [plan], nodes }))).toEqual([
    { ...taken, doneAt: new Date(NOW.wall).toISOString().replace('.000', '') },
  ])
})

test('a node that was given back is left out', () => {
  const plan = aPlan('p', {}, { status: { history: [taken], applying: [] } })
  expect(written(aWorld({ plans: [plan], nodes: [aNode('a')] }))).toBeNull()
})

test('a failed node keeps the times of its attempt, until it is taken again', () => {
  const plan = aPlan('p', {}, { status: { history: [taken], applying: ['a'] } })
  expect(written(aWorld({ plans: [plan], nodes: [aFailed(plan, 'a')] }))).toEqual([taken])
})

test('an attempt after a failure has its own times', () => {
  const plan = aPlan('p', {}, { status: { history: [taken], applying: ['a'] } })
  const { record } = aFailed(plan, 'a')
  const past = record?.is === 'Ok' ? record.record.past : undefined
  const again = aNode('a', {
    record: aRecord('a', {
      past: past ?? {},
      work: aWork(plan, { claimedAt: '2026-03-02T11:50:00Z' }),
    }),
  })
  expect(written(aWorld({ plans: [plan], nodes: [again] }))).toEqual([
    {
      node: 'a',
      from: 'v1.33.3+rke2r1',
      version: 'v1.33.4-rke2r1',
      claimedAt: '2026-03-02T11:50:00Z',
    },
  ])
})

test('how long a failed node was away is no upgrade time when it turns out to be done', () => {
  const nodeStatuses = [{ name: 'a', phase: 'Failed' }]
  const plan = aPlan('p', {}, { status: { history: [taken], applying: ['a'], nodeStatuses } })
  const nodes = [aNode('a', { labels: { [label]: hashOf(plan) } }), aNode('b')]
  expect(written(aWorld({ plans: [plan], nodes }))).toBeNull()
})

test('the last 40 are kept, and values that a kubelet has blown up do not grow the status', () => {
  const history = Array.from({ length: 40 }, (_, index) => ({
    ...taken,
    claimedAt: `2026-03-01T00:00:${10 + index}Z`,
    doneAt: '2026-03-01T01:00:00Z',
  }))
  const plan = aPlan('p', {}, { status: { history, applying: ['a'] } })
  const claimedAt = `2 Mar 2026 11:00:00 GMT (${'x'.repeat(10_000)})`
  const node = aNode('a', {
    record: aRecord('a', { work: aWork(plan, { claimedAt, from: 'v'.repeat(10_000) }) }),
  })
  const kept = written(aWorld({ plans: [plan], nodes: [node] }))
  expect(kept).toHaveLength(40)
  expect(kept?.at(0)?.claimedAt).toBe(history[1]?.claimedAt)
  expect(kept?.at(-1)).toEqual({
    node: 'a',
    from: 'v'.repeat(64),
    version: 'v1.33.4-rke2r1',
    claimedAt: '2026-03-02T11:00:00Z',
  })
})
