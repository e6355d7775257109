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
  refusesRelease,
  traitsOf,
} from '../../../../src/api/reasons/reasons.ts'
import { formatTime } from '../../../../src/base/clock.ts'
import { refusalGuards, VIEW_GUARDS } from '../../../../src/rollout/guards/all-guards.ts'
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

describe.each([
  ['VIEW_GUARDS', VIEW_GUARDS, (reason: string) => traitsOf(reason)?.recheck === 'FromNode'],
  ['refusalGuards', refusalGuards(false), refusesRelease],
] as const)('%s finds each reason whose traits rely on it', (_list, guards, hasTrait) => {
  test.each(Object.entries(CASES).filter(([reason]) => hasTrait(reason)))('%s', (reason, found) => {
    const reconcile = reconcileWithPlans(found.world(NOW))
    const rollout = reconcile.rollouts.get(found.plan ?? 'system-upgrade/p')!
    const node = rollout.selected.get(found.node!)!
    expect(guards.map((guard) => guard(rollout, node, reconcile)?.reason)).toContain(reason)
  })
})
