/**
 * A step ends with the observation that ends a single upgrade, because the next one usually cannot
 * be undone. The guards of workloads and health evaluate what it finds.
 */
import { blocker } from '../../api/reasons/reasons.ts'
import { ADD_ON_POLL_MS, isPending, OBSERVE_MS, readAddOns } from '../health/read-add-ons.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { isBetweenSteps, isNextStepDue } from '../reconcile/steps.ts'
import { hasUnreadSuspects } from '../workloads/late-failures.ts'
import type { PlanGuard } from './guard.ts'
import { requireClusterHealthy, stopsForDamage } from './health.ts'
import { requireWorkloadsWorking } from './workloads.ts'

export const requireLastStepObserved: PlanGuard = (rollout, reconcile) => {
  if (!stopsForDamage(rollout)) return undefined
  if (!isNextStepDue(rollout, reconcile) || isObserved(rollout, reconcile)) return undefined
  return blocker('ClusterSettling', "checking the cluster's health before the next step")
}

function isObserved(rollout: Rollout, reconcile: Reconcile): boolean {
  const { key, hash, rules } = rollout
  const end = reconcile.timers.since('stepEnded', `${key} ${hash}`).mono + OBSERVE_MS
  const last = reconcile.answer('addOns', '')
  if (last?.ok === true && last.at >= end)
    return rules.workloads !== 'Protect' || !hasUnreadSuspects(rollout, reconcile)
  // A pod that keeps crashing is Ready in between, so a single read could miss it.
  const addOns = readAddOns(ADD_ON_POLL_MS.awaited, reconcile, end)
  // As after a single upgrade, the status says so if the workloads cannot be read.
  return addOns.is !== 'Read' && !isPending(addOns)
}

/** Damage can also show while the first server is prepared, drained or paused. */
export const requireLastStepUndamaged: PlanGuard = (rollout, reconcile) => {
  if (!isBetweenSteps(rollout, reconcile)) return undefined
  const health = requireClusterHealthy(rollout, reconcile)
  // What is only settling may be waiting for this very server.
  return health?.reason === 'ClusterDegraded' ? health : requireWorkloadsWorking(rollout, reconcile)
}
