/** Writes the status of Plans that cannot be reconciled, with the reason. */
import { blocker, type Blocker } from '../../api/reasons/reasons.ts'
import type { PlanKey } from '../../api/state/record.ts'
import { clusterUnreadable } from '../guards/plan-eligibility.ts'
import { readPlans } from '../plans/read.ts'
import type { ClusterState, PlanView } from '../reconcile/cluster-state.ts'
import type { Step } from '../reconcile/decision.ts'
import { planEvent } from '../reconcile/events.ts'
import { createReconcile, type Reconcile } from '../reconcile/reconcile.ts'
import { isComplete } from '../reconcile/rollout.ts'
import {
  dated,
  isSameCondition,
  leadingBlocker,
  NOT_READY,
  type WantedCondition,
} from './conditions.ts'
import { nextInLine } from './progress.ts'

/** Reports on each incomplete Plan that the cluster cannot be read, so nothing is decided. */
export function reportRefusal(cluster: ClusterState): readonly Step[] {
  if (cluster.refusal === undefined) return []
  const reconcile = createReconcile(cluster)
  readPlans(reconcile)
  for (const view of cluster.plans)
    if (view.namespace === cluster.settings.namespace)
      writeStopped(view, clusterUnreadable(cluster.refusal), reconcile)
  return reconcile.decision().steps
}

/** A bug in Drover stops the reconcile of one Plan. The others continue. */
export function reportInternalError(plan: PlanKey, error: string, reconcile: Reconcile): void {
  const found = blocker('InternalError', error)
  reconcile.blockPlan(plan, found)
  const view = reconcile.planNamed(plan)
  if (view?.plan !== undefined) writeStopped(view, found, reconcile)
}

/** Plans that cannot be decoded. */
export function reportUnreadable(reconcile: Reconcile): void {
  const { plans, settings } = reconcile.cluster
  for (const view of plans) {
    if (view.namespace !== settings.namespace || view.plan !== undefined) continue
    const found = blocker('PlanUnreadable', view.error)
    reconcile.blockPlan(view.key, found)
    const wanted = [not('Validated', 'Error', view.error), not('Complete', 'NotReady', NOT_READY)]
    const wrote = writeConditions(view, wanted, found, reconcile)
    const first = reconcile.timers.keepAndCheckNew('warned', `${view.uid} ${view.error}`)
    // A separate step: before Kubernetes 1.30, the API server rejects any status write to an object
    // that does not match its schema.
    if (wrote && first)
      reconcile.step(`unreadable ${view.key}`, [
        planEvent(view, 'Warning', 'ValidateFailed', view.error),
      ])
  }
}

const not = (type: string, reason: string, message: string): WantedCondition => ({
  type,
  status: 'False',
  reason,
  message,
})

const writeStopped = (view: PlanView, why: Blocker, reconcile: Reconcile): boolean =>
  !isComplete(view) &&
  writeConditions(view, [not('Complete', why.reason, why.message)], why, reconcile)

/**
 * Adds the conditions to the status, and keeps `applying` from being empty as far as nodes are
 * known. Returns false when nothing changes.
 */
function writeConditions(
  view: PlanView,
  own: readonly WantedCondition[],
  why: Blocker,
  reconcile: Reconcile,
): boolean {
  const { settings, now } = reconcile.cluster
  const { namespace, name, uid, key, resourceVersion } = view
  const old =
    view.plan === undefined
      ? view
      : { ...view.plan.status, generation: view.plan.metadata.generation }
  const wanted = [...own, ...(settings.kstatus ? kstatusConditions(why) : [])]
  const rollout =
    old.applying.length === 0 && why.reason === 'Refused' ? reconcile.rollouts.get(key) : undefined
  const queued =
    old.queued ??
    (rollout && nextInLine({ ...rollout, hash: '', stepping: undefined }, [], reconcile))
  const isStored =
    queued === old.queued &&
    wanted.every((condition) => old.conditions.some((other) => isSameCondition(other, condition)))
  // Write even if an edit changed nothing else: programs wait for the generation to be observed.
  const isObserved = old.observedGeneration === old.generation
  if (isStored && isObserved) return false
  const kept = old.conditions.filter(
    (condition) => !wanted.some((other) => other.type === condition.type),
  )
  const changes = {
    conditions: [...kept, ...wanted.map((condition) => dated(condition, old.conditions, now))],
    leadingHold: leadingBlocker(why, undefined, undefined, now),
    queued,
  }
  const status = {
    ...(isStored ? {} : changes),
    ...(isObserved ? {} : { observedGeneration: old.generation }),
  }
  reconcile.step(`plan ${key}`, [
    { is: 'writeStatus', plan: { namespace, name, uid }, resourceVersion, status, confirm: [] },
  ])
  return true
}

/**
 * The Plan is stalled if an operator has to act, and reconciling if the cluster or time unblocks
 * it.
 */
function kstatusConditions({ reason, message, endedBy }: Blocker): WantedCondition[] {
  const condition = (type: string, applies: boolean): WantedCondition =>
    applies ? { type, status: 'True', reason, message } : not(type, reason, '')
  return [
    not('Ready', reason, message),
    condition('Reconciling', endedBy !== 'person'),
    condition('Stalled', endedBy === 'person'),
  ]
}
