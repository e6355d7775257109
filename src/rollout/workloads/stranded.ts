/**
 * A pod is stranded while a drain's cordon keeps it Pending. Dependencies between applications are
 * invisible, so any replacement may be waiting for such a pod.
 */
import { cordonIsOurs } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { UnschedulablePod } from '../reconcile/workload.ts'
import { allMoves, CLOCK_MARGIN_MS } from './moves.ts'
import { isPodServing, tallyOf } from './tally.ts'

/** Each read goes through all pods of the cluster, so it is made only after something went wrong. */
const POLL_MS = 30_000

/** Undefined until the first read has ended. */
export function strandedPods(reconcile: Reconcile): readonly UnschedulablePod[] | undefined {
  const drains = [...allMoves(reconcile).values()].flat().filter(({ node }) => cordonIsOurs(node))
  if (drains.length === 0) return []
  const answer = reconcile.ask('unschedulablePods', '', POLL_MS)
  if (answer === undefined) return undefined
  const since = Math.min(...drains.map(({ at }) => at)) - CLOCK_MARGIN_MS
  const pods = answer.ok ? answer.value : []
  return pods.filter((pod) => pod.createdAt >= since && !hasStandIn(pod, reconcile))
}

/** The pods of a Deployment are interchangeable. Those of a database are not. */
function hasStandIn({ workload }: UnschedulablePod, reconcile: Reconcile): boolean {
  if (workload?.startsWith('Deployment/') !== true) return false
  const { ready = 0, pods = [] } = tallyOf(workload, reconcile) ?? {}
  return ready > 0 || pods.some((pod) => isPodServing(pod, reconcile))
}
