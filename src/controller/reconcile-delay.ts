/** The delay between two reconciles. */

/** Long enough to handle a burst of changes in one reconcile. */
const MIN_DELAY_MS = 20
const MAX_DELAY_MS = 200
/**
 * Slow reconciles, as in a large cluster, get a longer delay, so that they take a tenth of the
 * time.
 */
const DELAY_FACTOR = 9

/**
 * A small cluster changes seldom, so a longer delay saves little there. It would be paid for each of
 * the writes between one node's uncordon and the next one's Job.
 */
const SMALL_CLUSTER = { nodes: 10, factor: 1 }

export function delayAfterReconcile(reconcileMs: number, nodes: number): number {
  const factor = nodes <= SMALL_CLUSTER.nodes ? SMALL_CLUSTER.factor : DELAY_FACTOR
  return Math.min(MAX_DELAY_MS, Math.max(MIN_DELAY_MS, reconcileMs * factor))
}
