/** Keeps of each pod what is needed to tell where it could go. It has to fit 30,000 pods. */
import { getOrSet } from '../../base/cached.ts'
import {
  type Placement,
  placementOf,
  requestsOf,
  type Resources,
} from '../../kube/objects/placement.ts'
import { podReady } from '../../kube/objects/pod-disruption-budget.ts'
import type { Pod, PodDisruptionBudget } from '../../kube/objects/types.ts'
import { controllerOf } from '../../rollout/public/drains.ts'

export interface CountedWorkload {
  /** As `Kind/namespace/name`. */
  readonly ref: string
  /** The node of each pod, and of each Ready one. */
  readonly nodes: string[]
  readonly readyOn: string[]
}

/** A pod that a drain evicts and that its controller recreates. */
export interface MovingPod {
  readonly workload: CountedWorkload
  readonly isReady: boolean
  readonly placement: Placement
  readonly requests: Resources
  /** Its PersistentVolumeClaims, as `namespace/name`. */
  readonly claims: readonly string[]
  /** The budget that the drain has to respect. */
  readonly budget: PodDisruptionBudget | undefined
}

export interface PodCensus {
  /** The requests on each node. */
  readonly requested: Map<string, Map<string, number>>
  readonly workloads: Map<string, CountedWorkload>
  /** By node. */
  readonly moving: Map<string, MovingPod[]>
  /** The pods of a workload share these, by their JSON. */
  readonly shapes: Map<string, Pick<MovingPod, 'placement' | 'requests'>>
}

/** A pod with longer rules is assumed to fit anywhere. */
const MAX_SHAPE_LENGTH = 8000

const NO_CLAIMS: readonly string[] = []

export const emptyCensus = (): PodCensus => ({
  requested: new Map(),
  workloads: new Map(),
  moving: new Map(),
  shapes: new Map(),
})

/** @param eviction undefined for a pod that stays, or that an operator program takes care of */
export function countPod(
  census: PodCensus,
  pod: Pod,
  eviction: Pick<MovingPod, 'budget'> | undefined,
): void {
  const { metadata, spec, status } = pod
  const node = spec?.nodeName
  const isOver = status?.phase === 'Succeeded' || status?.phase === 'Failed'
  if (node === undefined || isOver || metadata?.deletionTimestamp !== undefined) return
  const requests = requestsOf(pod)
  const total = getOrSet(census.requested, node, () => new Map<string, number>())
  for (const [name, amount] of requests) total.set(name, (total.get(name) ?? 0) + amount)
  const ref = workloadOf(pod)
  if (ref === undefined) return
  const workload = getOrSet(census.workloads, ref, () => ({ ref, nodes: [], readyOn: [] }))
  const isReady = podReady(pod)
  workload.nodes.push(node)
  if (isReady) workload.readyOn.push(node)
  if (eviction === undefined) return
  const placement = placementOf(pod)
  const key = JSON.stringify([placement, [...requests], spec?.priority])
  if (key.length > MAX_SHAPE_LENGTH) return
  // A pod with a priority can preempt others.
  const needed = (spec?.priority ?? 0) > 0 ? new Map<string, number>() : requests
  const shape = getOrSet(census.shapes, key, () => ({ placement, requests: needed }))
  const claims = (spec?.volumes ?? []).flatMap(({ persistentVolumeClaim: claim }) =>
    claim === undefined ? [] : `${metadata?.namespace}/${claim.claimName}`,
  )
  getOrSet(census.moving, node, () => []).push({
    workload,
    isReady,
    ...shape,
    claims: claims.length === 0 ? NO_CLAIMS : claims,
    budget: eviction.budget,
  })
}

/** Undefined for a pod that serves nobody for long. */
function workloadOf(pod: Pod): string | undefined {
  const owner = controllerOf(pod)
  if (owner === undefined || owner.kind === 'Job' || owner.kind === 'DaemonSet') return undefined
  const { namespace, labels } = pod.metadata ?? {}
  const suffix = `-${labels?.['pod-template-hash']}`
  const ref =
    owner.kind === 'ReplicaSet' && owner.name.endsWith(suffix)
      ? `Deployment/${namespace}/${owner.name.slice(0, -suffix.length)}`
      : `${owner.kind}/${namespace}/${owner.name}`
  // The API server accepts any text in an owner reference.
  return ref.length > 600 ? undefined : ref
}
