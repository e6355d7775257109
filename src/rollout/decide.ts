/**
 * Decides what happens next, over all Plans and nodes at once: reads the Plans, asks the guards,
 * moves the nodes, and tells the status. Pure: the same world gives the same decision. An error in
 * one Plan's turn holds that Plan alone.
 */
import type { Blocker } from '../api/reasons.ts'
import { messageOf } from '../base/errors.ts'
import { PLAN_GUARDS } from './guards/chain.ts'
import { checkPlan } from './guards/guard.ts'
import { keepKured } from './guards/kured.ts'
import { planStartBlockers } from './guards/policy-gates.ts'
import { warnOfOfflineNodes } from './guards/skew.ts'
import { watchSnapshots } from './guards/snapshot.ts'
import type { Decision } from './reconcile/decision.ts'
import { createReconcile, type Reconcile } from './reconcile/reconcile.ts'
import type { Rollout } from './reconcile/rollout.ts'
import type { ClusterState } from './reconcile/cluster-state.ts'
import { readPlans } from './plans/read.ts'
import { admit } from './stages/pending.ts'
import type { Admission } from './stages/stage.ts'
import { walkSlots } from './stages/walk.ts'
import { writePlanState } from './status/plan-state.ts'
import { notify } from './status/notifications.ts'
import { reportPolicies } from './status/policy.ts'
import { progressOf } from './status/progress.ts'
import { reportDefect, reportUnreadable } from './status/stopped.ts'
import { writeStatus } from './status/write.ts'
import { tidy } from './tidy.ts'

export function decide(cluster: ClusterState): Decision {
  const reconcile = createReconcile(cluster)
  for (const [plan, error] of readPlans(reconcile)) reportDefect(plan, error, reconcile)
  reportUnreadable(reconcile)
  for (const rollout of reconcile.rollouts.values()) {
    try {
      turn(rollout, reconcile)
    } catch (error) {
      reportDefect(rollout.key, messageOf(error), reconcile)
    }
  }
  keepKured(reconcile)
  reportPolicies(reconcile)
  tidy(reconcile)
  return reconcile.decision()
}

function turn(rollout: Rollout, reconcile: Reconcile): void {
  // Ask: may the Plan go on?
  const blockers = holdsOf(rollout, reconcile)
  watchSnapshots(rollout, reconcile)
  warnOfOfflineNodes(rollout, reconcile)
  // Move: every node that was taken, and then those that are taken next.
  const slots = walkSlots(rollout, reconcile)
  const admission = isNoted(rollout) ? admit(rollout, slots, blockers, reconcile) : NOBODY
  // Tell.
  const progress = progressOf(rollout, slots, admission, reconcile)
  const statusWaits = writePlanState(rollout, slots, notify(progress, reconcile), reconcile)
  if (!statusWaits) writeStatus(progress, admission, reconcile)
}

const NOBODY: Admission = { claims: [], line: [] }

/** The Plan's memory says which nodes SUC may have been at work on. Nothing is claimed before. */
const isNoted = ({ state, stateError }: Rollout): boolean =>
  stateError === undefined && state.adopt !== undefined

function holdsOf(rollout: Rollout, reconcile: Reconcile): readonly Blocker[] {
  const guarded = checkPlan(PLAN_GUARDS, rollout, reconcile)
  // Gates cost requests, so they are asked last.
  const blockers = guarded.length > 0 ? guarded : planStartBlockers(rollout, reconcile)
  for (const found of blockers) {
    reconcile.blockPlan(rollout.key, found)
    if (found.retryAt !== undefined) reconcile.wakeAtWall(found.retryAt)
  }
  return blockers
}
