/** The delay between two reconciles. */

/** Long enough to handle a burst of changes in one reconcile. */
const MIN_DELAY_MS = 20
const MAX_DELAY_MS = 200

/** `Urgent` while a node waits for a step, because the next reconcile decides its following one. */
export type ReconcilePace = 'Urgent' | 'Calm'

/** Slow reconciles, as in a large cluster, get a longer delay, which limits their share of the time. */
const DELAY_FACTORS: Readonly<Record<ReconcilePace, number>> = { Urgent: 5, Calm: 30 }

/** A small cluster changes seldom, so a longer delay would save little. */
const SMALL_CLUSTER = { nodes: 10, factor: 1 }

export function delayAfterReconcile(
  reconcileMs: number,
  nodes: number,
  pace: ReconcilePace,
): number {
  const factor = nodes <= SMALL_CLUSTER.nodes ? SMALL_CLUSTER.factor : DELAY_FACTORS[pace]
  return Math.min(MAX_DELAY_MS, Math.max(MIN_DELAY_MS, reconcileMs * factor))
}
