/** Creates, deletes and evicts pods, and records the outcome for the drain. */
import {
  ApiError,
  isAdmissionDenied,
  isForbidden,
  isNamespaceTerminating,
  isEvictionUndecided,
} from '../../kube/client/api-error.ts'
import type { Ref } from '../../rollout/reconcile/cluster-state.ts'
import { questionKey } from '../../rollout/reconcile/questions.ts'
import { sendDetach, sendReattach, sendRetire } from '../detached-pods.ts'
import { expireDrains } from '../gather/leader-cache.ts'
import { evictionOf, evictionPath } from '../gather/eviction-dry-run.ts'
import {
  type ActionOf,
  ignoreGone,
  WRITE_TIMEOUT_MS,
  type WriteContext,
  writeThrough,
} from './write.ts'

export function createPod(
  { client, caches }: WriteContext,
  { pod }: ActionOf<'createPod'>,
): Promise<void> {
  const path = `/api/v1/namespaces/${pod.metadata?.namespace ?? ''}/pods`
  return writeThrough(caches.pods, () => client.create(path, pod, { timeoutMs: WRITE_TIMEOUT_MS }))
}

export function deletePod(
  { client }: WriteContext,
  { pod, graceSeconds }: ActionOf<'deletePod'>,
): Promise<void> {
  const path = `/api/v1/namespaces/${pod.namespace}/pods/${pod.name}`
  const grace = graceSeconds === undefined ? {} : { gracePeriodSeconds: graceSeconds }
  return ignoreGone(() =>
    client.delete(path, { uid: pod.uid, timeoutMs: WRITE_TIMEOUT_MS, ...grace }),
  )
}

export function recordPodDeleted(
  context: WriteContext,
  { pod, graceSeconds }: ActionOf<'deletePod'>,
): void {
  const { caches, leaderCache } = context
  // Without a grace period the pod is gone at once.
  if (graceSeconds === 0) caches.pods.wroteDelete(`${pod.namespace}/${pod.name}`, pod.uid)
  recordEvictionSent(context, pod)
  expireDrains(leaderCache, pod.uid)
}

export async function evictPod(
  context: WriteContext,
  { pod, graceSeconds }: ActionOf<'evict'>,
): Promise<void> {
  const { client, leaderCache, metrics } = context
  try {
    await client.create(evictionPath(pod), evictionOf(pod, graceSeconds), {
      timeoutMs: WRITE_TIMEOUT_MS,
    })
    recordEvictionSent(context, pod)
    metrics.evicted('evicted')
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    const denied = isAdmissionDenied(error)
    if (!denied && (error.status === 404 || error.status === 409)) {
      // Otherwise every reconcile would repeat the eviction until the pods are listed again.
      recordEvictionSent(context, pod)
      return metrics.evicted('gone')
    }
    recordEvictionRefused(context, pod, error)
    metrics.evicted(
      denied || error.status === 429 || isNamespaceTerminating(error) ? 'blocked' : 'error',
    )
  } finally {
    expireDrains(leaderCache, pod.uid)
  }
}

export async function changeAttachment(
  { client, leaderCache }: WriteContext,
  action: ActionOf<'detachPod' | 'retirePod' | 'reattachPod'>,
): Promise<void> {
  if (action.is === 'detachPod') await sendDetach(client, action.pod, action.deployment)
  else if (action.is === 'retirePod') await sendRetire(client, action.pod, action.labels)
  else await sendReattach(client, action.pod)
  leaderCache.answers.delete(questionKey({ kind: 'workload', about: action.workload }))
}

function recordEvictionSent({ process, leaderCache }: WriteContext, pod: Ref): void {
  leaderCache.evictions.set(pod.uid, { at: process.clock.mono(), message: '', sent: true })
}

export function recordEvictionRefused(
  { process, leaderCache }: WriteContext,
  pod: Ref,
  error: ApiError,
): void {
  leaderCache.evictions.set(pod.uid, {
    at: process.clock.mono(),
    message: error.message,
    sent: false,
    forbidden: isForbidden(error) && !isAdmissionDenied(error) && !isNamespaceTerminating(error),
    undecided: isEvictionUndecided(error) || isNamespaceTerminating(error),
    namespaceTerminating: isNamespaceTerminating(error),
    byBudget: error.status === 429 && !isAdmissionDenied(error) && !isEvictionUndecided(error),
  })
}
