/**
 * Pauses and aborts, read from the Plan and its policy. The status reports them only while a
 * controller runs, and only one blocker of the Plan.
 */
import { type Blocker, hasCause } from '../../api/reasons/reasons.ts'
import { checkPlan, requireNotAborted, requireNotPaused } from '../../rollout/public/decisions.ts'
import type { Reconcile, Rollout } from '../../rollout/public/state.ts'

export interface Stops {
  readonly current: readonly Blocker[]
  /** Whether the status reports a pause or an abort that has been undone. */
  hasEnded(reported: { readonly reason?: string; readonly blockedBy?: string | undefined }): boolean
}

export const isStop = (reason: string | undefined): boolean => hasCause(reason, 'Stop')

/** @param rollout undefined for a Plan that is being deleted */
export function stopsOf(rollout: Rollout | undefined, reconcile: Reconcile): Stops {
  const current =
    rollout === undefined
      ? []
      : checkPlan([requireNotPaused, requireNotAborted], rollout, reconcile)
  const policiesKnown = reconcile.cluster.policies !== undefined
  return {
    current,
    hasEnded: ({ reason, blockedBy }) =>
      isStop(reason) &&
      (policiesKnown || blockedBy === undefined) &&
      !current.some((stop) => stop.reason === reason),
  }
}
