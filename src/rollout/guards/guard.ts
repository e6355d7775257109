/**
 * A guard returns the reason why a Plan or a node may not continue, or undefined when it may.
 * `all-guards.ts` lists all guards.
 */
import type { Blocker } from '../../api/reasons/reasons.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

export type PlanGuard = (rollout: Rollout, reconcile: Reconcile) => Blocker | undefined

export type NodeGuard = (
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
) => Blocker | undefined

/**
 * The value of a hold or pause annotation, as a suffix for messages; empty for `true` and for no
 * value.
 */
export const reasonGiven = (value: string): string =>
  value === '' || value === 'true' ? '' : ` (${value})`

export function checkNode(
  guards: readonly NodeGuard[],
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): Blocker | undefined {
  for (const guard of guards) {
    const found = guard(rollout, node, reconcile)
    if (found !== undefined) return found
  }
  return undefined
}

export const checkPlan = (
  guards: readonly PlanGuard[],
  rollout: Rollout,
  reconcile: Reconcile,
): Blocker[] => guards.flatMap((guard) => guard(rollout, reconcile) ?? [])

/** Unlike `checkNode`, does not stop at the first blocker. */
export const everyBlocker = (
  guards: readonly NodeGuard[],
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): Blocker[] => guards.flatMap((guard) => guard(rollout, node, reconcile) ?? [])
