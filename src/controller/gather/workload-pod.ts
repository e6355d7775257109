/** Reduces a pod to what the protection of its workload needs. */
import { ANNOTATION_RETIRED } from '../../api/policy/workloads.ts'
import { bounded } from '../../base/plain-text.ts'
import type { ContainerStatus, OwnerReference, Pod } from '../../kube/objects/types.ts'
import type { PodCondition, WorkloadPod } from '../../rollout/reconcile/workload.ts'
import {
  isDetachedPod,
  replicaSetOf,
  volumeClaimsOf,
  workloadOfPod,
} from '../../rollout/workloads/identity.ts'
import { optOutOf } from '../../rollout/workloads/replace-first.ts'

const MAX_CLAIMS = 8
export const MAX_POD_REASON_LENGTH = 200

/** The kubelet resets its back-off after a container has run this long. */
const STABLE_MS = 600_000

const USUAL_WAITS = ['ContainerCreating', 'PodInitializing']

const timeOf = (text: string | undefined): number => Date.parse(text ?? '') || 0

/** Undefined for a pod that has finished, unless it is still detached. `now` is the wall-clock time. */
export function workloadPod(pod: Pod, now: number): WorkloadPod | undefined {
  const { namespace = '', name = '', uid = '', resourceVersion = '' } = pod.metadata ?? {}
  const hasFinished = pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed'
  if (hasFinished && !isDetachedPod(pod)) return undefined
  return {
    namespace,
    name,
    uid,
    resourceVersion,
    node: pod.spec?.nodeName ?? '',
    createdAt: timeOf(pod.metadata?.creationTimestamp),
    condition: conditionOf(pod, now),
    claims: volumeClaimsOf(pod).slice(0, MAX_CLAIMS),
    replicaSet: replicaSetOf(pod),
    isDetached: isDetachedPod(pod),
    stopsFirst: optOutOf(pod) !== undefined,
    otherOwners: otherOwnersOf(pod),
  }
}

function otherOwnersOf(pod: Pod): OwnerReference[] {
  const { namespace, ownerReferences = [] } = pod.metadata ?? {}
  return ownerReferences
    .filter(({ controller }) => controller !== true)
    .filter(({ kind, name }) => `${kind}/${namespace}/${name}` !== workloadOfPod(pod))
}

function conditionOf(pod: Pod, now: number): PodCondition {
  const { metadata, spec, status = {} } = pod
  if (metadata?.deletionTimestamp !== undefined) return { is: 'Terminating' }
  if (isDetachedPod(pod) && metadata?.annotations?.[ANNOTATION_RETIRED]) return { is: 'Retired' }
  const { conditions = [], initContainerStatuses = [], containerStatuses = [] } = status
  const ready = conditions.find(({ type }) => type === 'Ready')
  if (ready?.status === 'True') {
    const since = timeOf(ready.lastTransitionTime)
    const restarts = containerStatuses
      .filter((container) => isBetweenCrashes(container, now))
      .map(({ restartCount }) => restartCount)
    return { is: 'Ready', since, recentCrashes: Math.max(0, ...restarts) }
  }
  const scheduled = conditions.find(({ type }) => type === 'PodScheduled')
  // A nominated pod waits only for those that it has preempted.
  if (!spec?.nodeName && !status.nominatedNodeName && scheduled?.status === 'False')
    return { is: 'Unschedulable', why: bounded(scheduled.message ?? '', MAX_POD_REASON_LENGTH) }
  const containers = [...initContainerStatuses, ...containerStatuses]
  const [why] = containers.flatMap((container) => failureOf(container) ?? [])
  if (why !== undefined) return { is: 'Failing', why: bounded(why, MAX_POD_REASON_LENGTH) }
  return { is: containers.some(({ state }) => state?.running) ? 'Starting' : 'Creating' }
}

function failureOf({ ready, state = {}, restartCount }: ContainerStatus): string | undefined {
  if (ready) return undefined
  if (restartCount > 0) return 'it keeps restarting'
  const { waiting, terminated } = state
  if (terminated !== undefined && terminated.exitCode !== 0)
    return `exit code ${terminated.exitCode}`
  return USUAL_WAITS.includes(waiting?.reason ?? '') ? undefined : waiting?.reason
}

/** Undefined unless the container's last run was short enough for a back-off. */
function shortRunMs({ lastState }: ContainerStatus): number | undefined {
  const last = lastState?.terminated
  if (last === undefined) return undefined
  const runMs = timeOf(last.finishedAt) - timeOf(last.startedAt)
  return runMs < STABLE_MS ? runMs : undefined
}

/** How long a pod that keeps crashing ran before its last crash. */
export const crashedRunMs = ({ status }: Pod): number =>
  Math.max(0, ...(status?.containerStatuses ?? []).map((container) => shortRunMs(container) ?? 0))

/** It has not yet run much longer than before its last crash. */
function isBetweenCrashes(container: ContainerStatus, now: number): boolean {
  const lastRunMs = shortRunMs(container)
  const runningMs = now - timeOf(container.state?.running?.startedAt)
  return lastRunMs !== undefined && runningMs < 2 * lastRunMs + 5_000
}
