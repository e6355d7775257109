/**
 * Finds machines that have been switched off or abandoned, so that their old versions do not block
 * the rest of the cluster forever.
 */
import type { Reconcile } from './reconcile.ts'
import type { NodeView } from './cluster-state.ts'

/** Longer than a repair or a long weekend, after which the node returns to the cluster as it is. */
export const LONG_OFFLINE_DAYS = 7

/**
 * Uses the time in the Node's status, so a restart of the controller does not start the count
 * again.
 */
export function isLongOffline(
  { silentSince }: NodeView,
  reconcile: Pick<Reconcile, 'now' | 'wakeAtWall'>,
): boolean {
  if (silentSince === undefined) return false
  const due = silentSince + LONG_OFFLINE_DAYS * 24 * 3_600_000
  if (reconcile.now.wall >= due) return true
  // A kubelet can write any time into its status, also one that is too far away for a timer.
  if (silentSince <= reconcile.now.wall) reconcile.wakeAtWall(due)
  return false
}
