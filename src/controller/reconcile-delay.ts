/** The delay between two reconciles. */

/** Long enough to handle a burst of changes in one reconcile. */
const MIN_DELAY_MS = 20
const MAX_DELAY_MS = 200
/**
 * Slow reconciles, as in a large cluster, get a longer delay, so that they take a tenth of the
 * time.
 */
const DELAY_FACTOR = 9

export function delayAfterReconcile(reconcileMs: number): number {
  return Math.min(MAX_DELAY_MS, Math.max(MIN_DELAY_MS, reconcileMs * DELAY_FACTOR))
}
