/** Predicates on the state of a Job. */
import { LABEL_NODE } from '../../api/names.ts'
import type { Reconcile } from './reconcile.ts'
import type { JobView, PodView, Ref } from './cluster-state.ts'

export const jobRef = ({ namespace, name, uid }: JobView): Ref => ({ namespace, name, uid })

export const hasEnded = ({ complete, failed }: JobView): boolean => complete || failed !== undefined

/** Returns true while the Job controller may start pods for the Job. */
export const isActive = (job: JobView): boolean => !hasEnded(job) && !job.suspend

/**
 * Returns a pod that has not ended, or undefined. A terminating pod does not count when its node is
 * silent or deleted: only a kubelet can confirm its end, so it would be waited for indefinitely.
 */
export const livePod = (
  pods: readonly PodView[],
  reconcile: Pick<Reconcile, 'nodeNamed'>,
): PodView | undefined =>
  pods.find(
    ({ phase, deleting, node }) =>
      phase !== 'Succeeded' &&
      phase !== 'Failed' &&
      !(deleting && (reconcile.nodeNamed(node)?.ready ?? 'Unknown') === 'Unknown'),
  )

/** Returns true when the Job has ended, or only waits for pods on a dead node. */
export function isOver(job: JobView, reconcile: Reconcile): boolean {
  if (job.ending === undefined) return hasEnded(job)
  // The pods of another controller's Job are not watched, so check its node too.
  const node = reconcile.nodeNamed(job.labels[LABEL_NODE] ?? '')
  return (
    (node?.ready ?? 'Unknown') === 'Unknown' &&
    livePod(reconcile.podsOf(job.uid), reconcile) === undefined
  )
}

/** The Job's result for messages, such as `has failed (DeadlineExceeded: …)`. */
export const resultText = ({ failed }: Pick<JobView, 'failed'>): string =>
  failed === undefined ? 'has succeeded' : `has failed (${failed.reason}: ${failed.message})`
