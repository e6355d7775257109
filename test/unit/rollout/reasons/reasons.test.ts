/**
 * The status of a waiting Plan must report the reason, since when, the node, and who can unblock
 * it. For each reason there is a small world that has it; the test runs a few passes and reads the
 * status.
 */
import { existsSync, readFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import {
  BLOCKER_REASONS,
  type BlockerReason,
  traitsOf,
} from '../../../../src/api/reasons/reasons.ts'
import type { Traits } from '../../../../src/api/reasons/traits.ts'
import { formatTime } from '../../../../src/base/clock.ts'
import {
  AHEAD_GUARDS,
  KEEP_PLAN_GUARDS,
  NODE_GUARDS,
  PLAN_GUARDS,
  refusalGuards,
  requestedStartGuards,
  START_PLAN_GUARDS,
  VIEW_GUARDS,
} from '../../../../src/rollout/guards/all-guards.ts'
import {
  checkPlan,
  everyBlocker,
  type NodeGuard,
  type PlanGuard,
} from '../../../../src/rollout/guards/guard.ts'
import { requireNamespaceNotOnHold } from '../../../../src/rollout/guards/plan-eligibility.ts'
import { reconcileWithPlans } from '../../../../src/rollout/recheck.ts'
import { NOW } from '../../../support/rollout/build.ts'
import { OF_TAKEN_NODES } from './of-claimed-nodes.ts'
import { OF_NODES } from './of-nodes.ts'
import { OF_PLANS } from './of-plans.ts'
import { type Cases, stands, watch } from './run.ts'

const CASES: Cases = { ...OF_PLANS, ...OF_NODES, ...OF_TAKEN_NODES }

/** These reasons come from carrying out a decision, and are tested there. */
const FOUND_WHEN_CARRIED_OUT: Readonly<
  Partial<Record<BlockerReason, readonly [file: string, title: string]>>
> = {
  ClaimWithdrawn: [
    'test/unit/controller/act/act.test.ts',
    'is withdrawn, but claims that another leader made in the meantime stay',
  ],
}

test('every reason has a test case', () => {
  const missing = Object.keys(BLOCKER_REASONS).filter((reason) => !(reason in CASES))
  const advice = `add a case to test/unit/rollout/reasons/of-plans.ts, of-nodes.ts or of-claimed-nodes.ts for each: a small world in which the decision gives this reason, the node it is about, and what the status must say. A reason that no world can give has no place in src/api/reasons/reasons.ts.`
  expect(missing.length === 0 ? '' : `${missing.join(', ')}: ${advice}`).toBe('')
})

test('no test case is for a removed reason', () => {
  expect(Object.keys(CASES).filter((reason) => !(reason in BLOCKER_REASONS))).toEqual([])
})

describe.each(Object.entries(CASES) as [BlockerReason, NonNullable<Cases[BlockerReason]>][])(
  '%s',
  (reason, found) => {
    test('the status reports the message, since when, the node and who can unblock it', () => {
      const { said, complete, stoodSince } = watch(found)
      expect([...stoodSince.keys()]).toContain(stands(reason, found.node))
      expect(complete).toMatch(/^False /)
      expect(said).toContainEqual({
        reason,
        message: expect.stringMatching(found.says),
        since: formatTime(stoodSince.get(stands(reason, found.node)) ?? 0),
        node: found.node,
        endedBy: found.endedBy ?? BLOCKER_REASONS[reason],
      })
    })
  },
)

test.each(Object.entries(FOUND_WHEN_CARRIED_OUT))(
  '%s is covered by a test of the controller',
  (_reason, [file, title]) => {
    const path = new URL(`../../../../${file}`, import.meta.url)
    expect(existsSync(path)).toBe(true)
    expect(readFileSync(path, 'utf8')).toContain(`test('${title}'`)
  },
)

interface Guards {
  readonly plan?: readonly PlanGuard[]
  readonly node?: readonly NodeGuard[]
}

/** Those of the reasons that the guards give, each in its own case. */
const givenBy = ({ plan = [], node = [] }: Guards, reasons: readonly BlockerReason[]) =>
  reasons.filter((reason) => {
    const found = CASES[reason]!
    const reconcile = reconcileWithPlans(found.world(NOW))
    const rollout = reconcile.rollouts.get(found.plan ?? 'system-upgrade/p')
    if (rollout === undefined) return false
    const nodes = [...rollout.selected.values()]
    return checkPlan(plan, rollout, reconcile)
      .concat(nodes.flatMap((one) => everyBlocker(node, rollout, one, reconcile)))
      .some((blocker) => blocker.reason === reason)
  })

type HasTrait = (traits: Traits) => boolean

const reasonsWith = (hasTrait: HasTrait) =>
  (Object.keys(CASES) as BlockerReason[]).filter((reason) => hasTrait(traitsOf(reason)!))

describe('the table of guards', () => {
  // `drover start` reports a namespace's hold itself, once for all Plans.
  const requested = [
    requireNamespaceNotOnHold,
    ...requestedStartGuards({ isTarget: true, canReadPolicies: true }),
  ]

  test.each<[string, Guards, HasTrait]>([
    ['view', { node: VIEW_GUARDS }, ({ recheck }) => recheck === 'FromNode'],
    ['early', { node: refusalGuards(false) }, ({ release }) => release === 'Refused'],
    ['request', { plan: requested }, ({ recheck }) => recheck === 'FromPlan'],
    [
      'start',
      { plan: START_PLAN_GUARDS },
      ({ cause }) => cause === 'Stop' || cause === 'UnusablePolicy',
    ],
    [
      'ahead',
      { node: AHEAD_GUARDS },
      ({ recheck, release }) => recheck === 'FromNode' || release === 'Refused',
    ],
  ])('column %s gives each reason whose traits rely on it', (_column, guards, hasTrait) => {
    const reasons = reasonsWith(hasTrait)
    expect(reasons).not.toEqual([])
    expect(givenBy(guards, reasons)).toEqual(reasons)
  })

  test.each<[string, Guards, HasTrait]>([
    ['ahead', { node: AHEAD_GUARDS }, ({ cause }) => cause === 'DisruptionLimit'],
    ['keep', { plan: KEEP_PLAN_GUARDS }, ({ cause }) => cause === 'EarlierPlan'],
    ['start', { plan: START_PLAN_GUARDS }, ({ cause }) => cause === 'Schedule'],
  ])('column %s gives no reason that only delays a claim', (_column, guards, hasTrait) => {
    const reasons = reasonsWith(hasTrait)
    expect(givenBy({ plan: PLAN_GUARDS, node: NODE_GUARDS }, reasons)).not.toEqual([])
    expect(givenBy(guards, reasons)).toEqual([])
  })
})
