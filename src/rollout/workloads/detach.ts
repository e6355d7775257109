/**
 * Takes a pod out of its ReplicaSet, which then starts another, and puts it back. The node record
 * lists the workload first, and keeps it until a read shows that no detached pod is left.
 */
import type { NodeView } from '../reconcile/cluster-state.ts'
import { patchNode, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { WorkloadID, WorkloadPod } from '../reconcile/workload.ts'
import { movesOf, workloadPollMs } from './moves.ts'
import { type Tally, tallyOf } from './tally.ts'

/** An API server that is starting refuses requests for a moment. */
const REFUSED_MS = 20_000

/** A patch that was sent just before the release has arrived or timed out by then. */
const LATE_PATCH_MS = 20_000

/** kube-proxy usually needs under a second, but almost four just after its server's restart. */
const RETIRE_MS = 5_000

export interface Detachment {
  readonly tally: Tally
  readonly pod: WorkloadPod
}

const stepAbout = ({ uid }: WorkloadPod): string => `detach ${uid}`

export function detachPods(
  node: NodeView,
  wanted: readonly Detachment[],
  reconcile: Reconcile,
): void {
  const record = recordOf(node)
  const { detached = [] } = record
  const unlisted = wanted.map(({ tally }) => tally.id).filter((id) => !detached.includes(id))
  if (unlisted.length > 0) {
    reconcile.step(node.name, [
      patchNode(node, { ...record, detached: [...detached, ...unlisted] }),
    ])
    return
  }
  for (const { tally, pod } of wanted)
    reconcile.step(stepAbout(pod), [
      { do: 'detachPod', workload: tally.id, deployment: tally.ref, pod },
    ])
}

/**
 * K3s's CoreDNS and Traefik close their ports as soon as they are told to stop, before kube-proxy
 * has dropped them. Their Services select the same labels as their Deployments.
 */
export const stopsAbruptly = ({ isAddOn, selectedLabels }: Tally): boolean =>
  isAddOn && selectedLabels.length > 0

/** Takes a detached pod out of its Services. That is never undone. */
export function retirePod(
  { id, selectedLabels }: Tally,
  pod: WorkloadPod,
  reconcile: Reconcile,
): void {
  if (pod.condition.is === 'Retired') return
  reconcile.step(stepAbout(pod), [{ do: 'retirePod', workload: id, pod, labels: selectedLabels }])
}

export const isOutOfTraffic = ({ condition, uid }: WorkloadPod, { timers }: Reconcile): boolean =>
  condition.is === 'Retired' && timers.elapsed('podRetired', uid, RETIRE_MS)

export function returnPod(workload: WorkloadID, pod: WorkloadPod, reconcile: Reconcile): void {
  reconcile.step(stepAbout(pod), [{ do: 'reattachPod', workload, pod }])
}

/** Undefined unless detaching the pod has been tried in vain, or the API server keeps refusing it. */
export function refusalToDetach(
  pod: WorkloadPod,
  { cluster, timers }: Reconcile,
): string | undefined {
  if (timers.peek('detachedInVain', pod.uid) !== undefined) return 'no second pod can be created'
  const error = cluster.observed.writeErrors.get(stepAbout(pod))
  if (error === undefined) return undefined
  return timers.elapsed('detachRefused', pod.uid, REFUSED_MS) ? error.blocker.message : undefined
}

/** Puts back the pods that were detached for a node that is no longer in progress. */
export function reattachLeftovers(node: NodeView, reconcile: Reconcile): void {
  const record = recordOf(node)
  const { detached = [] } = record
  const remaining = detached.filter(
    (id) => isInUse(id, reconcile) || !reattach(id, node, reconcile),
  )
  // One write for all of them.
  if (detached.length > 0 && remaining.length === 0 && !reconcile.hasStep(node.name)) {
    const { detached: _none, ...rest } = record
    reconcile.step(node.name, [patchNode(node, rest)])
  }
}

const isInUse = (id: WorkloadID, reconcile: Reconcile): boolean =>
  movesOf(id, reconcile).some(({ node }) => recordOf(node).detached?.includes(id) === true)

/** Returns true once the workload is known to have no detached pod. */
function reattach(id: WorkloadID, node: NodeView, reconcile: Reconcile): boolean {
  const since = reconcile.timers.since('detachEnded', `${node.uid} ${id}`).mono
  const answer = reconcile.answer('workload', id)
  const read = (maxAgeMs: number): void =>
    void reconcile.ask('workload', id, maxAgeMs, { listsAll: true })
  const tally = tallyOf(id, reconcile)
  if (answer?.ok !== true || answer.at < since || tally?.unlisted !== undefined) {
    read(workloadPollMs(reconcile.now.mono - since))
    return false
  }
  const pods =
    tally?.pods.filter((pod) => pod.isDetached && pod.condition.is !== 'Terminating') ?? []
  if (tally === undefined || pods.length === 0) {
    const isFinal = answer.at >= since + LATE_PATCH_MS
    read(isFinal ? Number.POSITIVE_INFINITY : LATE_PATCH_MS)
    return isFinal
  }
  read(workloadPollMs(reconcile.now.mono - since))
  for (const pod of pods) {
    if (pod.condition.is === 'Retired' || (stopsAbruptly(tally) && tally.ready >= tally.desired)) {
      retirePod(tally, pod, reconcile)
      const isSent = reconcile.cluster.observed.evictions.get(pod.uid)?.sent === true
      if (isOutOfTraffic(pod, reconcile) && !isSent)
        reconcile.step(stepAbout(pod), [{ do: 'deletePod', pod }])
    } else if (!isLastResort(pod, tally.pods)) returnPod(id, pod, reconcile)
  }
  return false
}

/**
 * The Deployment has moved on to a template whose pods do not work yet. Its old ReplicaSet would
 * delete the only pod that does.
 */
export function isLastResort(pod: WorkloadPod, ofDeployment: readonly WorkloadPod[]): boolean {
  const others = ofDeployment.filter(
    ({ isDetached, condition }) => !isDetached && condition.is !== 'Terminating',
  )
  if (pod.condition.is !== 'Ready' || others.length === 0) return false
  return others.every(
    ({ condition, replicaSet }) =>
      condition.is !== 'Ready' && replicaSet?.uid !== pod.replicaSet?.uid,
  )
}
