/** Takes a pod out of its ReplicaSet, which then starts another. The node record lists it first. */
import type { NodeView } from '../reconcile/cluster-state.ts'
import { patchNode, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { WorkloadPod } from '../reconcile/workload.ts'
import type { Tally } from './tally.ts'

/** An API server that is starting refuses requests for a moment. */
const REFUSED_MS = 20_000

/** kube-proxy usually needs under a second, but almost four just after its server's restart. */
const RETIRE_MS = 5_000

export interface Detachment {
  readonly tally: Tally
  readonly pod: WorkloadPod
}

export const stepAboutPod = ({ uid }: WorkloadPod): string => `detach ${uid}`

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
    reconcile.step(stepAboutPod(pod), [
      { is: 'detachPod', workload: tally.id, deployment: tally.ref, pod },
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
  reconcile.step(stepAboutPod(pod), [
    { is: 'retirePod', workload: id, pod, labels: selectedLabels },
  ])
}

export const isOutOfTraffic = ({ condition, uid }: WorkloadPod, { timers }: Reconcile): boolean =>
  condition.is === 'Retired' && timers.keepAndCheckElapsed('podRetired', uid, RETIRE_MS)

/** Undefined unless the API server keeps refusing to detach the pod. */
export function refusalToDetach(
  pod: WorkloadPod,
  { cluster, timers }: Reconcile,
): string | undefined {
  const error = cluster.observed.writeErrors.get(stepAboutPod(pod))
  if (error === undefined) return undefined
  return timers.keepAndCheckElapsed('detachRefused', pod.uid, REFUSED_MS)
    ? error.blocker.message
    : undefined
}
