/**
 * A pod is stranded if a drain has evicted its predecessor, and it fits on no other node. Dependencies
 * between applications are invisible, so any replacement may be waiting for such a pod.
 */
import type { Work } from '../../api/state/record.ts'
import { cordonIsOurs } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { UnschedulablePod } from '../reconcile/workload.ts'
import { CLOCK_MARGIN_MS, trustedWorkOf } from './moves.ts'
import { isPodServing, tallyOf } from './tally.ts'

/** Each read goes through all pods of the cluster, so it is made only after something went wrong. */
const POLL_MS = 30_000

/** The cordon is held meanwhile. */
const UNREAD_LIMIT_MS = 300_000

const cordonedDrains = (reconcile: Reconcile): NonNullable<Work['moved']>[] =>
  reconcile.recorded
    .filter(cordonIsOurs)
    .flatMap((node) => trustedWorkOf(node, reconcile)?.moved ?? [])

/** While this holds, an empty `strandedPods` is no reason to store a stall. */
export function isReadingStrandedPods(reconcile: Reconcile): boolean {
  if (cordonedDrains(reconcile).length === 0) return false
  if (reconcile.ask('unschedulablePods', '', POLL_MS)?.is === 'Ok') return false
  return !reconcile.timers.keepAndCheckElapsed('strandedUnread', 'cluster', UNREAD_LIMIT_MS)
}

export function strandedPods(reconcile: Reconcile): readonly UnschedulablePod[] {
  const drains = cordonedDrains(reconcile)
  if (drains.length === 0) return []
  const answer = reconcile.ask('unschedulablePods', '', POLL_MS)
  if (answer?.is !== 'Ok') return []
  return answer.value.filter(
    (pod) => drains.some((moved) => wasDisplaced(pod, moved)) && !hasStandIn(pod, reconcile),
  )
}

function wasDisplaced(
  { owner, createdAt }: UnschedulablePod,
  { at, ready, unprotected = [] }: NonNullable<Work['moved']>,
): boolean {
  if (createdAt < at - CLOCK_MARGIN_MS) return false
  return owner in ready || unprotected.includes(owner)
}

/** The pods of a Deployment are interchangeable. Those of a database are not. */
function hasStandIn({ owner }: UnschedulablePod, reconcile: Reconcile): boolean {
  if (!owner.startsWith('Deployment/')) return false
  const { ready = 0, pods = [] } = tallyOf(owner, reconcile) ?? {}
  return ready > 0 || pods.some((pod) => isPodServing(pod, reconcile))
}
