/** Upgrades whose Plan is deleted or unreadable, so that no controller drives them for it. */
import type { Work } from '../../api/state/record.ts'
import type { NodeView } from './cluster-state.ts'
import { deletionQuestion } from './deleted-plans.ts'
import { livePod } from './job.ts'
import type { Answer } from './questions.ts'
import type { Reconcile } from './reconcile.ts'

/** How often a Job that no watch shows is read. */
const JOB_POLL_MS = 5000

const namespaceOf = ({ plan }: Work): string => plan.slice(0, plan.indexOf('/'))

/**
 * Returns true when the work's Plan is in another namespace, whose Jobs and pods this controller
 * does not watch.
 */
export const isForeign = (work: Work, reconcile: Reconcile): boolean =>
  namespaceOf(work) !== reconcile.cluster.settings.namespace

/**
 * Returns true when the work's Plan is deleted or cannot be read. The controller of another
 * namespace is often deleted with its Plans, and Drover may not read its Lease, so every controller
 * finishes the work of a deleted Plan.
 */
export function isOrphaned(work: Work, reconcile: Reconcile): boolean {
  if (!isForeign(work, reconcile)) return !reconcile.rollouts.has(work.plan)
  const view = reconcile.planNamed(work.plan)
  // A recreated Plan with nodes in progress has a controller, which also finishes the work of its
  // predecessor.
  if (
    view !== undefined &&
    view.uid !== work.planUID &&
    (view.plan?.status.applying.length ?? 0) > 0
  )
    return false
  const { about, maxAgeMs, ...details } = deletionQuestion(
    work.plan,
    work.planUID,
    view?.uid === work.planUID,
  )
  const deleted = reconcile.ask('planDeleted', about, maxAgeMs, details)
  return deleted?.is === 'Ok' && deleted.value
}

/**
 * Reads the work's apply Job and its pods from the API server. Undefined until the first answer.
 */
export function unwatchedJob(
  node: NodeView,
  work: Work,
  reconcile: Reconcile,
): Answer<'job'> | undefined {
  const { jobUID } = work
  if (jobUID === undefined) return undefined
  return reconcile.ask('job', `${node.uid} ${jobUID}`, JOB_POLL_MS, {
    namespace: namespaceOf(work),
    node: node.name,
    jobUID,
  })
}

/**
 * What the work of a deleted Plan waits for, for the Plans that need its node. Undefined when the
 * Plan is not deleted.
 */
export function orphanWait(node: NodeView, work: Work, reconcile: Reconcile): string | undefined {
  const view = reconcile.planNamed(work.plan)
  if ((view?.uid === work.planUID && view.plan === undefined) || !isOrphaned(work, reconcile))
    return undefined
  if (work.jobUID === undefined) return "the node's upgrade had not started and is being canceled"
  if (work.provenAt !== undefined)
    return 'waiting for the observation period after the upgrade (soak) to end'
  const read = isForeign(work, reconcile) ? unwatchedJob(node, work, reconcile) : undefined
  if (read?.is === 'Failed') return `cannot read the pods of the upgrade Job: ${read.error}`
  const pod = livePod(read?.value.pods ?? reconcile.podsOf(work.jobUID), reconcile)
  if (pod !== undefined) return `waiting for pod ${pod.namespace}/${pod.name} to finish`
  return node.ready === 'True'
    ? 'verifying that the node stays healthy'
    : `waiting for the node to become Ready (Ready=${node.ready})`
}
