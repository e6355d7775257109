/** The outcome of a view, and what its text says in the same state. */
import { describe, expect, test } from '@jest/globals'
import type { PlanStatus } from '../../../../src/api/plan/status.ts'
import { BLOCKER_REASONS, type BlockerReason } from '../../../../src/api/reasons/reasons.ts'
import { type ViewInput, viewOf } from '../../../../src/inspect/view/build-view.ts'
import { outcomeOf, VERDICT, type ViewWithVerdict } from '../../../../src/inspect/view/outcome.ts'
import { changes } from '../../../../src/inspect/view/status-changes.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import type { Notice, View } from '../../../../src/inspect/view/view.ts'
import type { NodeView, PlanView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import {
  aFailed,
  aNode,
  anUnreadablePlan,
  aPlan,
  aPolicy,
  aRecord,
  aWork,
  hashOf,
  NEW,
  NOW,
  settings,
} from '../../../support/rollout/build.ts'

const since = '2026-03-02T11:00:00Z'
const latestHash = hashOf(aPlan('p'))
const plan = (
  status: Partial<PlanStatus> = {},
  annotations: Record<string, string> = {},
  name = 'p',
) =>
  aPlan(
    name,
    {},
    { annotations, status: { latestHash, latestVersion: NEW.replace('+', '-'), ...status } },
  )
const blocker = (reason: BlockerReason, more = {}) => ({
  reason,
  message: 'why',
  endedBy: BLOCKER_REASONS[reason],
  since,
  ...more,
})
const conditions = (type: string, reason: string) => [
  { type, status: 'True' as const, reason, message: 'why' },
]
const complete = { conditions: conditions('Complete', 'Complete') }
const failed = (...names: string[]) => ({
  nodeStatuses: names.map((name) => ({ name, phase: 'Failed', ...blocker('PreviousFailure') })),
})
const done = aNode('a', { kubeletVersion: NEW, labels: { 'plan.upgrade.cattle.io/p': latestHash } })
const PAUSED = { 'drover.io/paused': 'freeze' }
const warning: Notice = { situation: 'NoController', endedBy: 'person', text: 'No controller' }

const view = (
  plans: readonly PlanView[],
  nodes: readonly NodeView[] = [aNode('a')],
  more: Partial<ViewInput> = {},
): ViewWithVerdict => viewOf({ settings, plans, nodes, now: NOW.wall, ...more })
const stateOf = (shown: ViewWithVerdict) => shown[VERDICT].is
const text = (shown: View): string =>
  drawStatus(shown, { width: 200, color: false, unicode: true }).join('\n')
const count = (all: string, part: string): number => all.split(part).length - 1

test.each<[BlockerReason, string]>([
  ['ConcurrencyReached', 'Starting'],
  ['NamespaceHeld', 'NamespaceHeld'],
  ['AwaitingApproval', 'AwaitingApproval'],
  ['NodeHeld', 'Held'],
  ['OutsideWindow', 'Waiting'],
  ['BackingOff', 'Waiting'],
  ['BudgetReached', 'Waiting'],
  ['PlanInvalid', 'Stalled'],
  ['PolicyUnreadable', 'Stalled'],
  ['MaxFailuresExceeded', 'Failed'],
])('a Plan that reports %s is %s', (reason, outcome) => {
  expect(stateOf(view([plan({ leadingHold: blocker(reason) })]))).toBe(outcome)
})

test('a skipped node is trouble unless it is on hold', () => {
  const outcome = (odd: Partial<NodeView>) =>
    outcomeOf(view([plan()], [aNode('a'), aNode('b', odd)]))
  expect(outcome({ hold: 'disk' })).toBe('unfinished')
  expect(outcome({ kubeletVersion: 'v1.34.1+rke2r1' })).toBe('trouble')
})

test('a missing controller is trouble only while there is work', () => {
  expect(outcomeOf(view([plan()], [aNode('a')], { warning }))).toBe('trouble')
  expect(outcomeOf(view([plan(complete)], [done], { warning }))).toBe('complete')
  expect(outcomeOf(view([], [done], { warning }))).toBe('complete')
})

test('nothing is concluded while the API server is unreachable', () => {
  const unreachable: Notice = { situation: 'Unreachable', endedBy: 'cluster', text: '' }
  expect(outcomeOf(view([plan(complete)], [done], { warning: unreachable }))).toBe('unfinished')
})

test('a Plan that cannot be parsed is shown', () => {
  const shown = view([plan(complete), anUnreadablePlan('odd')], [done])
  expect(stateOf(shown)).toBe('Unreadable')
  expect(shown.say.map((notice) => notice.text)).toEqual(['Plan odd cannot be parsed'])
})

test.each(['Draining', 'VersionUnresolved'])('a Plan that %s has stalled says so', (reason) => {
  const shown = view([plan({ conditions: conditions('Stalled', reason) })])
  expect(stateOf(shown)).toBe('Stalled')
  expect(text(shown)).toMatch(/! Stalled\s+Plan p: why/)
})

describe('a Plan that waits for another', () => {
  const waiting = plan({
    leadingHold: blocker('WaitingForPlan', { blockedBy: 'Plan/system-upgrade/first' }),
  })
  const alone = (...others: PlanView[]) =>
    view([waiting], [aNode('a')], { allPlans: [waiting, ...others] })

  test('is progressing while that one is', () => {
    expect(stateOf(alone(plan({ leadingHold: blocker('Pulling') }, {}, 'first')))).toBe('Starting')
  })

  test('shows the failure of that one', () => {
    const shown = alone(plan(failed('server'), {}, 'first'))
    expect([stateOf(shown), shown.say[0].plan]).toEqual(['Failed', 'first'])
  })

  test('is not progressing if that one does not exist', () => {
    expect(alone().say[0].reason).toBe('WaitingForPlan')
  })
})

describe('a change that the controller has not seen', () => {
  test('is not done', () => {
    const edited = [plan({ ...complete, observedGeneration: 0 })]
    expect(stateOf(view(edited, [done]))).toBe('Unreported')
    expect(text(view(edited, [done]))).not.toContain('✓ Done')
    expect(view(edited, [done], { warning }).say.map((notice) => notice.text)).toEqual([
      'No controller',
      'The controller has not seen the latest change to Plan p',
    ])
  })

  test('is not mentioned for a new Plan, which has no earlier progress', () => {
    const created = aPlan('p', {}, { status: { observedGeneration: -1 } })
    expect(view([created], undefined, { warning }).say).toEqual([warning])
  })

  test('may be the remedy for its own failure, but not for that of another Plan', () => {
    const edited = plan({ ...failed('a'), observedGeneration: 0 })
    expect(stateOf(view([edited]))).toBe('Unreported')
    expect(stateOf(view([edited, plan(failed('a'), {}, 'other')]))).toBe('Failed')
  })
})

describe('a pause', () => {
  const reasons = ({ say }: View) => say.flatMap(({ reason }) => reason ?? [])

  test('is shown once, with one remedy, when it also blocks claimed nodes', () => {
    const nodeStatuses = [{ name: 'a', phase: 'Preflight', ...blocker('Paused') }]
    const shown = view([plan({ leadingHold: blocker('Paused'), nodeStatuses }, PAUSED)])
    for (const all of [text(shown), changes(undefined, shown).join('\n')])
      expect([count(all, 'is paused'), count(all, 'freeze'), count(all, 'resume')]).toEqual([
        1, 1, 1,
      ])
  })

  test('or an abort is shown without a controller', () => {
    const policies = [aPolicy({ paused: true })]
    const aborted = plan({}, { 'drover.io/abort': latestHash.slice(0, 8) })
    expect(reasons(view([plan({}, PAUSED)], undefined, { warning }))).toEqual(['Paused'])
    expect(reasons(view([plan()], undefined, { warning, policies }))).toEqual(['Paused'])
    expect(reasons(view([aborted], undefined, { warning }))).toEqual(['Aborted'])
  })

  test('is gone as soon as the Plan is resumed', () => {
    const shown = view([plan({ leadingHold: blocker('Paused') })], undefined, { warning })
    expect(JSON.stringify(shown)).not.toContain('Paused')
  })

  test('by a policy that may not be read is taken from the status', () => {
    const leadingHold = blocker('Paused', { blockedBy: 'RolloutPolicy/system-upgrade/default' })
    expect(reasons(view([plan({ leadingHold })], undefined, { policiesUnknown: true }))).toEqual([
      'Paused',
    ])
  })

  test('of a complete Plan is shown after the summary', () => {
    const shown = view([plan(complete, PAUSED)], [done])
    expect(stateOf(shown)).toBe('Complete')
    expect(shown.say.map((notice) => notice.text)).toEqual([
      `The selected node runs ${NEW}`,
      'Plan p is paused',
    ])
  })
})

test('one retry for several failed nodes is printed once', () => {
  const failing = plan(failed('a', 'b'))
  const all = text(view([failing], [aFailed(failing, 'a'), aFailed(failing, 'b')]))
  expect([count(all, 'The upgrade of'), count(all, 'drover retry p')]).toEqual([2, 1])
})

test('a node is marked as failed only under the Plan that failed', () => {
  const patch = plan(failed('a'), {}, 'os-patch')
  const rows = text(view([patch, plan()], [aFailed(patch, 'a')])).match(/^\S a /gm)
  expect(rows).toEqual(['✗ a ', '· a '])
})

test('a budget that never allows an eviction is not called a wait for the cluster', () => {
  const about = { node: 'a', blockedBy: 'PodDisruptionBudget/shop/db' }
  expect(text(view([plan({ leadingHold: blocker('DrainBlocked', about) })]))).toMatch(
    /… Drain blocked.*\n {2}a is waiting to be drained\n/,
  )
})

test('a Plan that only cordons is not shown as draining', () => {
  const [cordons, drains] = [plan(), aPlan('q', { drain: {} })]
  const claimed = (name: string, by: typeof cordons) =>
    aNode(name, { unschedulable: true, record: aRecord(name, { work: aWork(by) }) })
  const alone = view([cordons], [claimed('a', cordons)])
  expect(`${text(alone)}${changes(undefined, alone).join()}`).not.toMatch(/drain/i)
  const both = view([cordons, drains], [claimed('a', cordons), claimed('b', drains)])
  expect(text(both)).toMatch(/> a .* Preflight.*> b .* Draining/s)
})

test('nodes are said to run the version only if all do', () => {
  const older = { ...done, kubeletVersion: 'v1.33.3+rke2r1' }
  expect(view([plan(complete)], [older]).say[0].text).toBe('The selected node is up to date')
})
