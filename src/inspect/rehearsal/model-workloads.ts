/**
 * The pods and PodDisruptionBudgets of the cluster model. Evictions are refused by the same check
 * as in a real drain. The rest is assumed: an evicted pod ends, and its replacement becomes Ready
 * on the node with the fewest pods of the same owner, then with the fewest pods overall.
 */
import { LABEL_DETACHED, LABEL_TEMPLATE_HASH } from '../../api/policy/workloads.ts'
import { getOrSet } from '../../base/cached.ts'
import { databaseOf } from '../../kube/objects/cloudnative-pg.ts'
import { budgetsFor, ignoresBudgets } from '../../kube/objects/pod-disruption-budget.ts'
import type { PodDisruptionBudget } from '../../kube/objects/types.ts'
import {
  type EvictionObstacle,
  findEvictionObstacles,
  type FreedPods,
  isDetachedPod,
} from '../../rollout/public/drains.ts'
import type { DrainPod } from '../../rollout/public/state.ts'
import type { WorkloadViews } from './model-workload-views.ts'

export interface WorkloadsOptions {
  readonly pods: ReadonlyMap<string, readonly DrainPod[]>
  readonly budgets: readonly PodDisruptionBudget[]
  readonly freed: FreedPods
  readonly stopMs: number
  readonly readyMs: number
  readonly after: (ms: number, what: () => void) => void
  /** The names of the nodes that could now run a pod from this node. */
  readonly destinationsFor: (node: string) => Iterable<string>
  /** Follows every change of a pod. */
  readonly views?: WorkloadViews | undefined
}

export interface Workloads {
  readonly budgets: readonly PodDisruptionBudget[]
  podsOn(node: string): readonly DrainPod[]
  /** Returns why the Eviction API refuses it, or undefined. */
  evict(uid: string): string | undefined
  /** Deletes a pod regardless of budgets. */
  remove(uid: string): void
  /** Starts the pod's replacement. Like `reattach`, it returns whether anything has changed. */
  detach(uid: string): boolean
  /** The ReplicaSet then has a pod too many, and removes the newer one. */
  reattach(uid: string): boolean
  /** Schedules the pods that found no node earlier. Call it when a node is uncordoned. */
  schedulePending(): void
}

/** Any time will do: only the presence of a deletion timestamp matters. */
const DELETED_AT = '2000-01-01T00:00:00Z'

/** More pods than any node runs. */
const MANY_PODS = 10_000

/** By then, a drain has concluded that a pod fits nowhere. The controller would poll. */
const UNSCHEDULED_MS = 15_000

const uidOf = ({ metadata }: DrainPod): string => metadata?.uid ?? ''

function withLabelRenamed(pod: DrainPod, from: string, to: string): DrainPod {
  const { [from]: value, ...others } = pod.metadata?.labels ?? {}
  if (value === undefined) return pod
  return { ...pod, metadata: { ...pod.metadata, labels: { ...others, [to]: value } } }
}

const attached = (pod: DrainPod): DrainPod =>
  withLabelRenamed(pod, LABEL_DETACHED, LABEL_TEMPLATE_HASH)

const ownerOf = ({ metadata }: DrainPod): string =>
  `${metadata?.namespace ?? ''}/${metadata?.ownerReferences?.[0]?.name ?? metadata?.name ?? ''}`

type Mutable<T> = { -readonly [field in keyof T]: T[field] }

export function createWorkloads({
  pods,
  budgets: given,
  freed,
  stopMs,
  readyMs,
  after,
  destinationsFor,
  views,
}: WorkloadsOptions): Workloads {
  const budgets = given.map(
    (budget) => ({ ...budget, status: { ...budget.status } }) as PodDisruptionBudget,
  )
  const byNode = new Map(
    [...pods].map(([node, on]) => [node, new Map(on.map((pod) => [pod.metadata?.uid ?? '', pod]))]),
  )
  const nodeOf = new Map(
    [...pods].flatMap(([node, on]) => on.map((pod) => [pod.metadata?.uid ?? '', node] as const)),
  )
  /** How many pods of an owner are on each node. */
  const peers = new Map<string, Map<string, number>>()
  const countPeer = (node: string, pod: DrainPod, change: 1 | -1): void => {
    const owner = ownerOf(pod)
    const on = peers.get(owner) ?? new Map<string, number>()
    peers.set(owner, on.set(node, (on.get(node) ?? 0) + change))
  }
  for (const [node, on] of pods) for (const pod of on) countPeer(node, pod, 1)
  /** Replacement pods that a budget will count once they are Ready. */
  const countedWhenReady = new Set<string>()
  let unscheduled: { readonly pod: DrainPod; readonly from: string; readonly counts: boolean }[] =
    []
  let created = 0
  /** The UID of each detached pod's replacement. */
  const replacements = new Map<string, string>()

  const podWith = (uid: string): DrainPod | undefined => byNode.get(nodeOf.get(uid) ?? '')?.get(uid)

  function put(pod: DrainPod, node: string): void {
    getOrSet(byNode, node, () => new Map()).set(uidOf(pod), pod)
    nodeOf.set(uidOf(pod), node)
    views?.update(pod, node)
  }

  function count(pod: DrainPod, change: 1 | -1): void {
    for (const { status } of budgetsFor(pod, budgets)) {
      const now = status as Mutable<NonNullable<PodDisruptionBudget['status']>>
      now.currentHealthy += change
      now.disruptionsAllowed = Math.max(0, now.disruptionsAllowed + change)
    }
  }

  function end(uid: string, { isSurplus = false } = {}): void {
    const node = nodeOf.get(uid) ?? ''
    const pod = byNode.get(node)?.get(uid)
    if (pod === undefined || pod.metadata?.deletionTimestamp !== undefined) return
    const healthy = isReady(pod) && !ignoresBudgets(pod)
    if (healthy) count(pod, -1)
    const metadata = { ...pod.metadata, deletionTimestamp: DELETED_AT, finalizers: [] }
    put({ ...pod, metadata }, node)
    after(stopMs, () => {
      byNode.get(node)?.delete(uid)
      nodeOf.delete(uid)
      views?.delete(pod)
      countPeer(node, pod, -1)
      const counts = countedWhenReady.delete(uid) || healthy
      if (isSurplus || isDetachedPod(pod)) return
      if (pod.metadata?.ownerReferences?.some(({ kind }) => kind !== 'Job') === true)
        schedule(successorOf(pod), node, counts)
    })
  }

  function successorOf(pod: DrainPod): DrainPod {
    const { deletionTimestamp: _gone, ...metadata } = pod.metadata ?? {}
    return {
      ...pod,
      metadata: { ...metadata, uid: `again-${++created}` },
      status: { phase: 'Pending' },
    }
  }

  function startReplacement(pod: DrainPod): void {
    const replacement = successorOf(attached(pod))
    replacements.set(uidOf(pod), uidOf(replacement))
    schedule(replacement, nodeOf.get(uidOf(pod)) ?? '', true)
  }

  function removeSurplus(uid: string): void {
    const waiting = unscheduled.find(({ pod }) => uidOf(pod) === uid)
    if (waiting === undefined) return end(uid, { isSurplus: true })
    unscheduled = unscheduled.filter((other) => other !== waiting)
    views?.delete(waiting.pod)
  }

  function schedule(pod: DrainPod, from: string, counts: boolean): void {
    let best: string | undefined
    let least = Number.POSITIVE_INFINITY
    const own = peers.get(ownerOf(pod))
    for (const node of destinationsFor(from)) {
      const load = (own?.get(node) ?? 0) * MANY_PODS + (byNode.get(node)?.size ?? 0)
      if (load >= least) continue
      best = node
      least = load
    }
    if (best === undefined) {
      unscheduled.push({ pod, from, counts })
      views?.update(pod, undefined)
      if (views !== undefined) after(UNSCHEDULED_MS, () => undefined)
      return
    }
    start(pod, best, counts)
  }

  function start(pod: DrainPod, node: string, counts: boolean): void {
    const uid = uidOf(pod)
    put(pod, node)
    countPeer(node, pod, 1)
    if (counts) countedWhenReady.add(uid)
    after(readyMs + (views?.minReadyMsOf(pod) ?? 0), () => {
      // It may have been evicted again before it was Ready.
      if (podWith(uid) !== pod) return
      const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }
      put({ ...pod, status }, node)
      if (countedWhenReady.delete(uid)) count(pod, 1)
    })
  }

  /** Operators that lift a budget once the node is cordoned are assumed to do so at once. */
  function isFreedByOperator({ pod, cause }: EvictionObstacle, node?: string): boolean {
    if (cause !== 'Managed' || databaseOf(pod) === undefined) return cause === 'Managed'
    return [...(peers.get(ownerOf(pod)) ?? [])].some(([on, count]) => on !== node && count > 0)
  }

  for (const pod of views?.awaitingReplacement ?? []) startReplacement(pod)

  return {
    budgets,
    podsOn: (node) => [...(byNode.get(node)?.values() ?? [])],
    evict(uid) {
      const pod = podWith(uid)
      const [refusal] = pod === undefined ? [] : findEvictionObstacles([pod], budgets, freed)
      if (refusal !== undefined && !isFreedByOperator(refusal, nodeOf.get(uid)))
        return refusal.message
      end(uid)
      return undefined
    },
    remove: end,
    detach(uid) {
      const pod = podWith(uid)
      if (pod === undefined || isDetachedPod(pod)) return false
      put(withLabelRenamed(pod, LABEL_TEMPLATE_HASH, LABEL_DETACHED), nodeOf.get(uid) ?? '')
      startReplacement(pod)
      return true
    },
    reattach(uid) {
      const pod = podWith(uid)
      if (pod === undefined || !isDetachedPod(pod)) return false
      put(attached(pod), nodeOf.get(uid) ?? '')
      removeSurplus(replacements.get(uid) ?? '')
      return true
    },
    schedulePending() {
      const waiting = unscheduled
      unscheduled = []
      for (const { pod, from, counts } of waiting) schedule(pod, from, counts)
    },
  }
}

const isReady = ({ status }: DrainPod): boolean =>
  status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true
