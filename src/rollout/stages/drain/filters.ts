/**
 * Which pods `kubectl drain` (1.36) would evict, for every `drain` field of a Plan, with SUC's
 * defaults.
 */
import type { DrainSpec } from '../../../api/plan/plan.ts'
import { upToFive } from '../../../base/text.ts'
import { matchesSelector, type Selector } from '../../../kube/objects/selector.ts'
import type { OwnerReference } from '../../../kube/objects/types.ts'
import { deletesLocalData, drainSelector } from '../../../suc/drain.ts'
import type { DrainPod } from '../../reconcile/questions.ts'

export type DrainVerdict =
  /**
   * Evict the pod (or delete it, with `disableEviction`). `warning` is set if it will not be
   * recreated, or loses data.
   */
  | { readonly pod: DrainPod; readonly is: 'evict'; readonly warning?: string }
  /** The pod is already terminating. */
  | { readonly pod: DrainPod; readonly is: 'wait' }
  /** The pod stays, and the drain does not wait for it. */
  | { readonly pod: DrainPod; readonly is: 'leave'; readonly reason: string }
  /** The options forbid evicting the pod. In that case no pod of the node is evicted. */
  | { readonly pod: DrainPod; readonly is: 'refuse'; readonly reason: string }

export interface DrainInput {
  readonly pods: readonly DrainPod[]
  readonly drain: DrainSpec
  /**
   * Returns whether the DaemonSet exists. Return true when that is unknown, so that the pod is left
   * alone.
   */
  readonly daemonSetExists: (namespace: string, name: string) => boolean
  /**
   * Returns for how many milliseconds the pod has been seen terminating, for
   * `skipWaitForDeleteTimeout`.
   */
  readonly terminatingMs: (pod: DrainPod) => number
}

/** The annotation of mirror pods, which represent the static pods of a kubelet. */
export const ANNOTATION_MIRROR_POD = 'kubernetes.io/config.mirror'

/**
 * Returns one verdict for each pod, in order, or Kubernetes' error for an invalid `podSelector`.
 */
export function filterPods(
  input: DrainInput,
):
  | { readonly is: 'Ok'; readonly verdicts: readonly DrainVerdict[] }
  | { readonly is: 'Failed'; readonly error: string } {
  const selected = drainSelector(input.drain)
  if (selected.is === 'Failed') return selected
  return { is: 'Ok', verdicts: input.pods.map((pod) => verdictFor(pod, selected.selector, input)) }
}

/**
 * Returns one line for each reason to refuse, with the affected pods, like kubectl. The result is
 * short even if a tenant has thousands of such pods.
 */
export function refusals(verdicts: readonly DrainVerdict[]): string[] {
  const byReason = new Map<string, string[]>()
  for (const verdict of verdicts) {
    if (verdict.is !== 'refuse') continue
    byReason.set(verdict.reason, [...(byReason.get(verdict.reason) ?? []), podName(verdict.pod)])
  }
  return [...byReason].slice(0, 5).map(([reason, pods]) => `${reason}: ${upToFive(pods)}`)
}

/** `namespace/name` */
export function podName(pod: DrainPod): string {
  return `${pod.metadata?.namespace ?? ''}/${pod.metadata?.name ?? ''}`
}

export const controllerOf = (pod: DrainPod): OwnerReference | undefined =>
  pod.metadata?.ownerReferences?.find((owner) => owner.controller === true)

/**
 * Returns the name of the pod's DaemonSet. As in kubectl, a kind of that name in another API group,
 * such as OpenKruise's, is not one.
 */
export function daemonSetOf(pod: DrainPod): string | undefined {
  const owner = controllerOf(pod)
  return owner?.kind === 'DaemonSet' && owner.apiVersion === 'apps/v1' ? owner.name : undefined
}

/** Applies kubectl's filters in kubectl's order. The first one that keeps the pod decides. */
function verdictFor(
  pod: DrainPod,
  selector: Selector,
  { drain, daemonSetExists, terminatingMs }: DrainInput,
): DrainVerdict {
  if (!matchesSelector(selector, pod.metadata?.labels))
    return leave(pod, "the pod does not match the drain's pod selector")
  const skipAfterMs = skipWaitAfterMs(pod, drain)
  if (skipAfterMs !== undefined && terminatingMs(pod) > skipAfterMs)
    return leave(pod, 'the pod has been terminating for longer than drain.skipWaitForDeleteTimeout')

  const finished = pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed'
  let warning: string | undefined
  const daemonSet = daemonSetOf(pod)
  if (daemonSet !== undefined && !finished) {
    if (daemonSetExists(pod.metadata?.namespace ?? '', daemonSet)) {
      return drain.ignoreDaemonSets === false
        ? refuse(pod, 'cannot delete DaemonSet-managed Pods (ignoreDaemonSets is false)')
        : leave(pod, 'the pod is managed by a DaemonSet')
    }

    if (drain.force !== true)
      return refuse(
        pod,
        `the pod's DaemonSet "${daemonSet}" no longer exists ` +
          '(set drain.force in the Plan to delete such pods)',
      )
    warning = `daemonsets.apps "${daemonSet}" not found`
  }
  if (pod.metadata?.annotations?.[ANNOTATION_MIRROR_POD] !== undefined)
    return leave(pod, 'the pod is a mirror pod')
  if (!finished && hasLocalStorage(pod)) {
    if (!deletesLocalData(drain))
      return refuse(
        pod,
        'cannot delete Pods with local storage (deleteEmptydirData or deleteLocalData is false)',
      )
    warning = 'deleting a pod with local storage'
  }
  if (!finished && controllerOf(pod) === undefined) {
    if (drain.force !== true)
      return refuse(pod, 'cannot delete Pods that declare no controller (drain.force is not set)')
    warning = 'deleting a pod that declares no controller'
  }
  if (pod.metadata?.deletionTimestamp !== undefined) return { pod, is: 'wait' }
  return warning === undefined ? { pod, is: 'evict' } : { pod, is: 'evict', warning }
}

function leave(pod: DrainPod, reason: string): DrainVerdict {
  return { pod, is: 'leave', reason }
}

function refuse(pod: DrainPod, reason: string): DrainVerdict {
  return { pod, is: 'refuse', reason }
}

export function hasLocalStorage(pod: DrainPod): boolean {
  return pod.spec?.volumes?.some((volume) => volume.emptyDir !== undefined) ?? false
}

/**
 * Returns how long a drain waits for a terminating pod; undefined for no limit. Counts from the end
 * of the grace period, as kubectl does, but from when Drover first saw the deletion timestamp. The
 * timestamp itself comes from another clock; if that is ahead, the wait would end while the pod
 * still runs.
 */
export function skipWaitAfterMs(
  pod: DrainPod,
  { skipWaitForDeleteTimeout = 0 }: DrainSpec,
): number | undefined {
  if (skipWaitForDeleteTimeout <= 0 || pod.metadata?.deletionTimestamp === undefined)
    return undefined
  const graceSeconds = pod.metadata.deletionGracePeriodSeconds ?? 0
  return (graceSeconds + skipWaitForDeleteTimeout) * 1000
}
