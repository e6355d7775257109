/**
 * Finds machines that have been switched off or abandoned, so that their old versions do not block
 * the rest of the cluster forever.
 */
import type { Pass } from './pass.ts'
import type { NodeView } from './world.ts'

/** Longer than a repair or a long weekend, after which the node returns to the cluster as it is. */
export const LONG_OFFLINE_DAYS = 7

/**
 * Uses the time in the Node's status, so a restart of the controller does not start the count
 * again.
 */
export function isLongOffline(
  { silentSince }: NodeView,
  pass: Pick<Pass, 'now' | 'wakeAtWall'>,
): boolean {
  if (silentSince === undefined) return false
  const due = silentSince + LONG_OFFLINE_DAYS * 24 * 3_600_000
  if (pass.now.wall >= due) return true
  // A kubelet can write any time into its status, also one that is too far away for a timer.
  if (silentSince <= pass.now.wall) pass.wakeAtWall(due)
  return false
}
