/**
 * The events on a Plan: one for each change of a condition's meaning, so that a Plan that waits
 * does not repeat itself.
 */
import { expect, test } from '@jest/globals'
import { decide } from '../../../../src/rollout/decide.ts'
import type { NodeView, ClusterState } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  answers,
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
} from '../../../support/rollout/build.ts'

const done = (view: KnownPlan) =>
  aNode('a', { kubeletVersion: NEW, labels: { 'plan.upgrade.cattle.io/p': hashOf(view) } })

/**
 * The events of a pass, then those of the next one, which finds the status that the first has
 * written.
 */
function events(
  view: KnownPlan,
  nodes: readonly NodeView[],
  more: Partial<ClusterState> = {},
  edited: (view: KnownPlan) => KnownPlan = (same) => same,
) {
  const pass = (plan: KnownPlan) => {
    const decision = decide({ ...aWorld({ plans: [plan], nodes }), ...more })
    const said = actions(decision, 'event').flatMap(({ on, type, reason, message }) =>
      on.kind === 'Plan' ? [`${type} ${reason}: ${message}`] : [],
    )
    return { said, status: actions(decision, 'writeStatus')[0]?.status }
  }
  const first = pass(view)
  const status = { ...view.plan.status, ...first.status } as KnownPlan['plan']['status']
  return [first.said, pass(edited({ ...view, plan: { ...view.plan, status } })).said]
}

const VALID = 'Normal Validated: Plan is valid'
const RESOLVED = 'Normal Resolved: Resolved latest version from Spec.Version: v1.33.4-rke2r1'

test('a Plan whose nodes are done is valid, resolved and complete', () => {
  const plan = aPlan('p')
  expect(events(plan, [done(plan)])).toEqual([
    [
      VALID,
      RESOLVED,
      `Normal Complete: Jobs complete for version v1.33.4-rke2r1. Hash: ${hashOf(plan)}`,
    ],
    [],
  ])
})

test('a Plan that matches no node is complete, with a warning', () => {
  const [first, next] = events(aPlan('p', { nodeSelector: { matchLabels: { none: 'none' } } }), [
    aNode('a'),
  ])
  expect(first?.slice(2)).toEqual([
    expect.stringContaining('Normal Complete: '),
    'Warning NoMatchingNodes: spec.nodeSelector matches no nodes',
  ])
  expect(next).toEqual([])
})

test('a Plan that waits says for what', () => {
  const plan = aPlan('p', {}, { annotations: { 'drover.io/paused': 'true' } })
  const waits =
    'Normal Waiting: Paused: the Plan is paused; remove annotation drover.io/paused to resume'
  expect(events(plan, [aNode('a')])).toEqual([[VALID, RESOLVED, waits], []])
})

test('a Plan at work says so once', () => {
  const plan = aPlan('p', {}, { status: { applying: ['a'] } })
  const node = aNode('a', { record: aRecord('a', { work: aWork(plan) }) })
  expect(events(plan, [node])).toEqual([
    [
      VALID,
      RESOLVED,
      `Normal SyncJob: Jobs synced for version v1.33.4-rke2r1. Hash: ${hashOf(plan)}`,
    ],
    [],
  ])
})

test('a Plan that is not valid, and one whose version cannot be resolved, warn, and again only when the reason changes', () => {
  const invalid = aPlan('p', {
    drain: { podSelector: { matchExpressions: [{ key: 'a', operator: 'Odd' }] } },
  })
  const [said, again] = events(invalid, [aNode('a')])
  expect(said?.[0]).toMatch(/^Warning ValidateFailed: Failed to validate plan: .*Odd/)
  expect(again).toEqual([])
  const url = 'https://c.example/stable'
  const failing = aPlan('p', { version: '', channel: url })
  const failed = answers('channel', [[url, { at: NOW.mono, is: 'Failed', error: '502' }]])
  expect(events(failing, [aNode('a')], { answers: failed })).toEqual([
    [VALID, `Warning ResolveFailed: cannot resolve channel ${url}: 502`],
    [],
  ])
})

test('a window over midnight is warned of once for each edit', () => {
  const plan = aPlan('p', { window: { days: ['monday'], startTime: '22:00', endTime: '02:00' } })
  const warned = (edited?: (view: KnownPlan) => KnownPlan) =>
    events(plan, [done(plan)], {}, edited).map(
      (said) =>
        said.filter((text) => text.startsWith('Warning OvernightWindow: spec.window')).length,
    )
  expect(warned()).toEqual([1, 0])
  const edit = (view: KnownPlan) => ({
    ...view,
    plan: { ...view.plan, metadata: { ...view.plan.metadata, generation: 2 } },
  })
  expect(warned(edit)).toEqual([1, 1])
})
