/**
 * When a status is written: what other programs act on at once, slots in batches, and what only
 * people read a little later.
 */
import { expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  actions,
  aNode,
  aPlan,
  aRecord,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  settings,
} from '../../../support/rollout/build.ts'

const names = ['a', 'b', 'c', 'd']
const taken = (view: KnownPlan, name: string) =>
  aNode(name, { record: aRecord(name, { work: aWork(view) }) })
const done = (view: KnownPlan, name: string) =>
  aNode(name, { kubeletVersion: NEW, labels: { 'plan.upgrade.cattle.io/p': hashOf(view) } })

/**
 * Of a Plan that was at work on four nodes: when the status is written after a change of the nodes,
 * in milliseconds.
 */
function writtenAfter(
  change: (name: string, view: KnownPlan) => NodeView,
  concurrency = 20,
  edit: (view: KnownPlan) => KnownPlan = (same) => same,
) {
  const view = aPlan('p', { concurrency }, { status: { applying: names } })
  const decided = (plan: KnownPlan, nodes: readonly NodeView[]) =>
    decide(aWorld({ plans: [plan], nodes }))
  const [before] = actions(
    decided(
      view,
      names.map((name) => taken(view, name)),
    ),
    'writeStatus',
  )
  const status = { ...view.plan.status, ...before?.status } as KnownPlan['plan']['status']
  const decision = decided(
    edit({ ...view, plan: { ...view.plan, status } }),
    names.map((name) => change(name, view)),
  )
  return actions(decision, 'writeStatus').length > 0
    ? 0
    : (decision.wakeAt ?? Number.POSITIVE_INFINITY) - NOW.mono
}

test('slots that are given back are written when they are a tenth of all, or after two seconds', () => {
  const given =
    (...free: string[]) =>
    (name: string, view: KnownPlan) =>
      (free.includes(name) ? done : taken)(view, name)
  expect([
    writtenAfter(given('a')),
    writtenAfter(given('a', 'b')),
    writtenAfter(given('a'), 10),
  ]).toEqual([2000, 0, 0])
})

test('what only people read is written a little later, and nothing when nothing has changed', () => {
  expect(writtenAfter((name, view) => taken(view, name))).toBeGreaterThan(settings.statusDelayMs)
  const miscounted = (view: KnownPlan) => {
    const nodeCounts = { selected: 0, done: 0, inFlight: 0, failed: 0, held: 0 }
    return { ...view, plan: { ...view.plan, status: { ...view.plan.status, nodeCounts } } }
  }
  expect(writtenAfter((name, view) => taken(view, name), 20, miscounted)).toBe(
    settings.statusDelayMs,
  )
})

test.each([
  ['DrainBlocked', 2000],
  ['Draining', settings.statusDelayMs],
])('the end of the blocker %s is written after %i ms', (reason, ms) => {
  const blocked = (view: KnownPlan) => {
    const nodeStatuses = [{ name: 'a', phase: 'Draining', reason }]
    return { ...view, plan: { ...view.plan, status: { ...view.plan.status, nodeStatuses } } }
  }
  expect(writtenAfter((name, view) => taken(view, name), 20, blocked)).toBe(ms)
})

test('an edit of the Plan is observed at once', () => {
  const edit = (view: KnownPlan) => ({
    ...view,
    plan: { ...view.plan, metadata: { ...view.plan.metadata, generation: 2 } },
  })
  expect(writtenAfter((name, view) => taken(view, name), 20, edit)).toBe(0)
})
