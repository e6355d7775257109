/**
 * Decides what happens next, over all Plans and nodes at once: reads the Plans, asks the guards,
 * moves the nodes, and tells the status. Pure: the same world gives the same decision. An error in
 * one Plan's turn holds that Plan alone.
 */
import type { Hold } from '../api/reasons.ts'
import { messageOf } from '../base/errors.ts'
import { PLAN_GUARDS } from './guards/chain.ts'
import { checkPlan } from './guards/guard.ts'
import { keepKured } from './guards/kured.ts'
import { planStartHolds } from './guards/policy-gates.ts'
import { warnOfOfflineNodes } from './guards/skew.ts'
import { watchSnapshots } from './guards/snapshot.ts'
import type { Decision } from './pass/decision.ts'
import { createPass, type Pass } from './pass/pass.ts'
import type { Rollout } from './pass/rollout.ts'
import type { World } from './pass/world.ts'
import { readPlans } from './plans/read.ts'
import { admit } from './stages/pending.ts'
import type { Admission } from './stages/stage.ts'
import { walkSlots } from './stages/walk.ts'
import { writeMemory } from './status/plan-memory.ts'
import { notify } from './status/notifications.ts'
import { reportPolicies } from './status/policy.ts'
import { progressOf } from './status/progress.ts'
import { reportDefect, reportUnreadable } from './status/stopped.ts'
import { writeStatus } from './status/write.ts'
import { tidy } from './tidy.ts'

export function decide(world: World): Decision {
  const pass = createPass(world)
  for (const [plan, error] of readPlans(pass)) reportDefect(plan, error, pass)
  reportUnreadable(pass)
  for (const rollout of pass.rollouts.values()) {
    try {
      turn(rollout, pass)
    } catch (error) {
      reportDefect(rollout.key, messageOf(error), pass)
    }
  }
  keepKured(pass)
  reportPolicies(pass)
  tidy(pass)
  return pass.decision()
}

function turn(rollout: Rollout, pass: Pass): void {
  // Ask: may the Plan go on?
  const holds = holdsOf(rollout, pass)
  watchSnapshots(rollout, pass)
  warnOfOfflineNodes(rollout, pass)
  // Move: every node that was taken, and then those that are taken next.
  const slots = walkSlots(rollout, pass)
  const admission = isNoted(rollout) ? admit(rollout, slots, holds, pass) : NOBODY
  // Tell.
  const progress = progressOf(rollout, slots, admission, pass)
  const statusWaits = writeMemory(rollout, slots, notify(progress, pass), pass)
  if (!statusWaits) writeStatus(progress, admission, pass)
}

const NOBODY: Admission = { claims: [], line: [] }

/** The Plan's memory says which nodes SUC may have been at work on. Nothing is claimed before. */
const isNoted = ({ memory, memoryError }: Rollout): boolean =>
  memoryError === undefined && memory.adopt !== undefined

function holdsOf(rollout: Rollout, pass: Pass): readonly Hold[] {
  const guarded = checkPlan(PLAN_GUARDS, rollout, pass)
  // Gates cost requests, so they are asked last.
  const holds = guarded.length > 0 ? guarded : planStartHolds(rollout, pass)
  for (const found of holds) {
    pass.planHold(rollout.key, found)
    if (found.retryAt !== undefined) pass.wakeAtWall(found.retryAt)
  }
  return holds
}
