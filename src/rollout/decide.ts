/**
 * Decides what happens next for all Plans and nodes: reads the Plans, checks the guards, advances
 * the nodes, and computes the status. Pure: the same cluster state gives the same decision. An
 * error while reconciling one Plan blocks only that Plan.
 */
import type { Blocker } from '../api/reasons/reasons.ts'
import { messageOf } from '../base/errors.ts'
import { cleanUp } from './cleanup.ts'
import { PLAN_GUARDS } from './guards/all-guards.ts'
import { warnAboutCrds } from './guards/bundled-crds.ts'
import { watchSnapshots } from './guards/etcd-snapshot.ts'
import { planStartBlockers } from './guards/gates.ts'
import { checkPlan } from './guards/guard.ts'
import { warnAboutRisks } from './guards/known-risks.ts'
import { maintainKuredLock } from './guards/kured.ts'
import { refusalOf } from './guards/refusal.ts'
import { warnAboutOfflineNodes } from './guards/skew.ts'
import { readPlans } from './plans/read.ts'
import type { ClusterState } from './reconcile/cluster-state.ts'
import type { Decision } from './reconcile/decision.ts'
import { createReconcile, type Reconcile } from './reconcile/reconcile.ts'
import { type Rollout, targetOf } from './reconcile/rollout.ts'
import { advanceNodes } from './stages/advance-nodes.ts'
import { prepareAhead } from './stages/ahead/next-nodes.ts'
import { admit } from './stages/pick-nodes.ts'
import type { Admission } from './stages/stage.ts'
import { announce } from './status/announcements.ts'
import { assessHealth } from './status/health.ts'
import { notify } from './status/notifications.ts'
import { persistPlanState } from './status/plan-state.ts'
import { reportPolicies } from './status/policy.ts'
import { progressOf } from './status/progress.ts'
import { writeHistory } from './status/rollout-record.ts'
import { reportInternalError, reportUnreadable } from './status/stopped.ts'
import { writeStatus } from './status/write.ts'
import { maintainWorkloads } from './workloads/maintain.ts'

export function decide(cluster: ClusterState): Decision {
  const reconcile = createReconcile(cluster)
  for (const [plan, error] of readPlans(reconcile)) reportInternalError(plan, error, reconcile)
  reportUnreadable(reconcile)
  for (const rollout of reconcile.rollouts.values()) {
    try {
      reconcilePlan(rollout, reconcile)
    } catch (error) {
      reportInternalError(rollout.key, messageOf(error), reconcile)
    }
  }
  maintainKuredLock(reconcile)
  reportPolicies(reconcile)
  cleanUp(reconcile)
  maintainWorkloads(reconcile)
  return reconcile.decision()
}

function reconcilePlan(rollout: Rollout, reconcile: Reconcile): void {
  // Check whether the Plan may continue.
  const blockers = planBlockers(rollout, reconcile)
  watchSnapshots(rollout, reconcile)
  warnAboutOfflineNodes(rollout, reconcile)
  warnAboutRisks(rollout, reconcile)
  warnAboutCrds(rollout, reconcile)
  // Advance the claimed nodes, then claim or prepare the next ones.
  const slots = advanceNodes(rollout, reconcile)
  const admission = hasAdoptionList(rollout)
    ? admit(rollout, slots, blockers, reconcile)
    : NO_CLAIMS
  prepareAhead(rollout, admission.line, reconcile)
  // Report.
  const progress = progressOf(rollout, slots, admission, reconcile)
  const delivered = { told: notify(progress, reconcile), announced: announce(progress, reconcile) }
  const health = assessHealth(progress, reconcile)
  const statusWaits = persistPlanState(rollout, slots, health.changed, delivered, reconcile)
  if (!statusWaits && health.waits !== true) writeStatus(progress, admission, reconcile)
  writeHistory(progress, reconcile)
}

const NO_CLAIMS: Admission = { claims: [], line: [] }

/**
 * Nothing is claimed until the Plan's state lists the nodes that SUC may have been upgrading.
 */
const hasAdoptionList = ({ state, stateError }: Rollout): boolean =>
  stateError === undefined && state.adopt !== undefined

function planBlockers(rollout: Rollout, reconcile: Reconcile): readonly Blocker[] {
  const guarded = checkPlan(PLAN_GUARDS, rollout, reconcile)
  // Gates cost requests, so they are checked last.
  const blockers =
    guarded.length > 0
      ? [...guarded, ...refusalBehind(guarded, rollout, reconcile)]
      : planStartBlockers(rollout, reconcile)
  for (const found of blockers) {
    reconcile.blockPlan(rollout.key, found)
    if (found.retryAt !== undefined) reconcile.wakeAtWall(found.retryAt)
  }
  return blockers
}

/** The guards of nodes do not run during a wait, which would then promise a start that never comes. */
function refusalBehind(
  guarded: readonly Blocker[],
  rollout: Rollout,
  reconcile: Reconcile,
): readonly Blocker[] {
  const isScheduled = guarded.some(({ endedBy }) => endedBy === 'time')
  const refusal = isScheduled ? refusalOf(rollout, targetOf(rollout), reconcile) : undefined
  return refusal === undefined ? [] : [refusal]
}
