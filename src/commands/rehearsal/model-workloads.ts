/**
 * The pods and PodDisruptionBudgets of the cluster model. Evictions are refused by the same check
 * as in a real drain. The rest is assumed: an evicted pod ends, and its replacement becomes Ready
 * on the node with the fewest pods of the same owner, then with the fewest pods overall.
 */
import type { PodDisruptionBudget } from 'kubernetes-types/policy/v1.d.ts'
import { databaseOf } from '../../kube/objects/cloudnative-pg.ts'
import { budgetsFor, ignoresBudgets } from '../../kube/objects/pod-disruption-budget.ts'
import type { DrainPod } from '../../rollout/reconcile/questions.ts'
import {
  findEvictionObstacles,
  type FreedPods,
  type EvictionObstacle,
} from '../../rollout/stages/drain/obstacles.ts'

export interface WorkloadsOptions {
  readonly pods: ReadonlyMap<string, readonly DrainPod[]>
  readonly budgets: readonly PodDisruptionBudget[]
  readonly freed: FreedPods
  readonly stopMs: number
  readonly readyMs: number
  readonly after: (ms: number, what: () => void) => void
  /** The names of the nodes that could now run a pod from this node. */
  readonly destinationsFor: (node: string) => Iterable<string>
}

export interface Workloads {
  readonly budgets: readonly PodDisruptionBudget[]
  podsOn(node: string): readonly DrainPod[]
  /** Returns why the Eviction API refuses it, or undefined. */
  evict(uid: string): string | undefined
  /** Deletes a pod regardless of budgets. */
  remove(uid: string): void
  /** Schedules the pods that found no node earlier. Call it when a node is uncordoned. */
  schedulePending(): void
}

/** Any time will do: only the presence of a deletion timestamp matters. */
const DELETED_AT = '2000-01-01T00:00:00Z'

/** More pods than any node runs. */
const MANY_PODS = 10_000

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

  function count(pod: DrainPod, change: 1 | -1): void {
    for (const { status } of budgetsFor(pod, budgets)) {
      const now = status as Mutable<NonNullable<PodDisruptionBudget['status']>>
      now.currentHealthy += change
      now.disruptionsAllowed = Math.max(0, now.disruptionsAllowed + change)
    }
  }

  function end(uid: string): void {
    const node = nodeOf.get(uid) ?? ''
    const pod = byNode.get(node)?.get(uid)
    if (pod === undefined || pod.metadata?.deletionTimestamp !== undefined) return
    const healthy = isReady(pod) && !ignoresBudgets(pod)
    if (healthy) count(pod, -1)
    byNode.get(node)?.set(uid, {
      ...pod,
      metadata: { ...pod.metadata, deletionTimestamp: DELETED_AT, finalizers: [] },
    })
    after(stopMs, () => {
      byNode.get(node)?.delete(uid)
      nodeOf.delete(uid)
      countPeer(node, pod, -1)
      const counts = countedWhenReady.delete(uid) || healthy
      if (pod.metadata?.ownerReferences?.some(({ kind }) => kind !== 'Job') === true)
        schedule(pod, node, counts)
    })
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
      return
    }
    const uid = `again-${++created}`
    const { deletionTimestamp: _gone, ...metadata } = pod.metadata ?? {}
    const starting: DrainPod = {
      ...pod,
      metadata: { ...metadata, uid },
      status: { phase: 'Pending' },
    }
    const on = byNode.get(best) ?? new Map<string, DrainPod>()
    byNode.set(best, on.set(uid, starting))
    nodeOf.set(uid, best)
    countPeer(best, pod, 1)
    if (counts) countedWhenReady.add(uid)
    after(readyMs, () => {
      // It may have been evicted again before it was Ready.
      if (on.get(uid) !== starting) return
      on.set(uid, {
        ...starting,
        status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
      })
      if (countedWhenReady.delete(uid)) count(pod, 1)
    })
  }

  /** Operators that lift a budget once the node is cordoned are assumed to do so at once. */
  function isFreedByOperator({ pod, cause }: EvictionObstacle, node?: string): boolean {
    if (cause !== 'Managed' || databaseOf(pod) === undefined) return cause === 'Managed'
    return [...(peers.get(ownerOf(pod)) ?? [])].some(([on, count]) => on !== node && count > 0)
  }

  return {
    budgets,
    podsOn: (node) => [...(byNode.get(node)?.values() ?? [])],
    evict(uid) {
      const pod = byNode.get(nodeOf.get(uid) ?? '')?.get(uid)
      const [refusal] = pod === undefined ? [] : findEvictionObstacles([pod], budgets, freed)
      if (refusal !== undefined && !isFreedByOperator(refusal, nodeOf.get(uid)))
        return refusal.message
      end(uid)
      return undefined
    },
    remove: end,
    schedulePending() {
      const waiting = unscheduled
      unscheduled = []
      for (const { pod, from, counts } of waiting) schedule(pod, from, counts)
    },
  }
}

const isReady = ({ status }: DrainPod): boolean =>
  status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true
