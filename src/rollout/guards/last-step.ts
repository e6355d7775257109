/**
 * A step ends with the observation that ends a single upgrade, because the next one usually cannot
 * be undone. The guards of workloads and health evaluate what it finds.
 */
import { blocker } from '../../api/reasons/reasons.ts'
import { ADD_ON_POLL_MS, isPending, readAddOns } from '../health/read-add-ons.ts'
import { storedRecord } from '../health/record.ts'
import { kubernetesPlansOf } from '../health/watch.ts'
import { waitForAbort, waitForNode, withoutOffline } from '../plans/step-barrier.ts'
import { isLabeledServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, targetOf, unfinishedOf } from '../reconcile/rollout.ts'
import { earlierSteps, isBetweenSteps, isNextStepDue } from '../reconcile/steps.ts'
import { shortestObservationMs } from '../verdict/observation.ts'
import { hasUnreadSuspects } from '../workloads/late-failures.ts'
import type { PlanGuard } from './guard.ts'
import { requireClusterHealthy, stopsForDamage } from './health.ts'
import { requireWorkloadsWorking } from './workloads.ts'

/** The Plans may have left the step before an abort, or early, because a tool removed their path. */
export const requireLastStepEnded: PlanGuard = (rollout, reconcile) => {
  if (!isBetweenSteps(rollout, reconcile) || !unfinishedOf(rollout).some(isLabeledServer))
    return undefined
  const isEarlier = (version = ''): boolean => earlierSteps(rollout).includes(version)
  for (const other of kubernetesPlansOf(reconcile)) {
    if (other === rollout || targetOf(other) !== targetOf(rollout)) continue
    const { key, plan } = other
    const unfinished = withoutOffline(reconcile.nodesInSlots(key), reconcile).find((node) => {
      const { work, past } = recordOf(node)
      return isEarlier(work?.target) || (node.ready !== 'True' && isEarlier(past?.[key]?.target))
    })
    const why = waitForAbort(plan) ?? (unfinished && waitForNode(unfinished, plan))
    if (why !== undefined) return blocker('Stepping', why)
  }
  return undefined
}

export const requireLastStepObserved: PlanGuard = (rollout, reconcile) => {
  if (!stopsForDamage(rollout)) return undefined
  if (!isNextStepDue(rollout, reconcile)) return undefined
  const hasEnded = requireLastStepEnded(rollout, reconcile) === undefined
  if (!hasEnded || isObserved(rollout, reconcile)) return undefined
  return blocker('ClusterSettling', "checking the cluster's health before the next step")
}

function isObserved(rollout: Rollout, reconcile: Reconcile): boolean {
  const { key, hash, rules } = rollout
  const plans = kubernetesPlansOf(reconcile).map(({ plan }) => plan)
  const end =
    reconcile.timers.keepAndGetStart('stepEnded', `${key} ${hash}`).mono +
    shortestObservationMs(plans)
  const last = reconcile.answer('addOns', '')
  if (last?.is === 'Ok' && last.at >= end)
    return rules.workloads !== 'Protect' || !hasUnreadSuspects(rollout, end, reconcile)
  // A pod that keeps crashing is Ready in between, so a single read could miss it.
  const addOns = readAddOns(ADD_ON_POLL_MS.awaited, storedRecord(reconcile), reconcile, {
    neededAt: end,
  })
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
