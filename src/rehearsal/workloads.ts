/**
 * The pods and PodDisruptionBudgets of a modelled cluster. Which eviction is refused says
 * `forecast`, as in a real drain. What follows is assumed: a pod ends, and comes back Ready on the
 * node with the fewest pods of its owner, and then with the fewest pods.
 */
import type { PodDisruptionBudget } from 'kubernetes-types/policy/v1.d.ts'
import { budgetsFor, ignoresBudgets } from '../kube/objects/pod-disruption-budget.ts'
import type { DrainPod } from '../rollout/reconcile/questions.ts'
import { forecast } from '../rollout/stages/drain/forecast.ts'

export interface WorkloadsOptions {
  readonly pods: ReadonlyMap<string, readonly DrainPod[]>
  readonly budgets: readonly PodDisruptionBudget[]
  readonly stopMs: number
  readonly readyMs: number
  readonly later: (ms: number, what: () => void) => void
  /** Names of the nodes that could take a pod of this node now. */
  readonly openTo: (node: string) => Iterable<string>
}

export interface Workloads {
  readonly budgets: readonly PodDisruptionBudget[]
  podsOn(node: string): readonly DrainPod[]
  /** Returns why the Eviction API refuses it, or undefined. */
  evict(uid: string): string | undefined
  /** Deletes a pod without asking budgets. */
  remove(uid: string): void
  /** A node has opened: pods that found no place may go there. */
  place(): void
}

/** Only whether a pod is being deleted counts, not since when. */
const GOING = '2000-01-01T00:00:00Z'

/** More than run on one node. */
const MANY_PODS = 10_000

const ownerOf = ({ metadata }: DrainPod): string =>
  `${metadata?.namespace ?? ''}/${metadata?.ownerReferences?.[0]?.name ?? metadata?.name ?? ''}`

type Mutable<T> = { -readonly [field in keyof T]: T[field] }

export function createWorkloads({
  pods,
  budgets: given,
  stopMs,
  readyMs,
  later,
  openTo,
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
  const meet = (node: string, pod: DrainPod, change: 1 | -1): void => {
    const owner = ownerOf(pod)
    const on = peers.get(owner) ?? new Map<string, number>()
    peers.set(owner, on.set(node, (on.get(node) ?? 0) + change))
  }
  for (const [node, on] of pods) for (const pod of on) meet(node, pod, 1)
  /** Pods on their way back that a budget will count when they are Ready. */
  const missed = new Set<string>()
  let homeless: { readonly pod: DrainPod; readonly from: string; readonly counts: boolean }[] = []
  let made = 0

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
      metadata: { ...pod.metadata, deletionTimestamp: GOING, finalizers: [] },
    })
    later(stopMs, () => {
      byNode.get(node)?.delete(uid)
      nodeOf.delete(uid)
      meet(node, pod, -1)
      const counts = missed.delete(uid) || healthy
      if (pod.metadata?.ownerReferences?.some(({ kind }) => kind !== 'Job') === true)
        settle(pod, node, counts)
    })
  }

  function settle(pod: DrainPod, from: string, counts: boolean): void {
    let best: string | undefined
    let least = Number.POSITIVE_INFINITY
    const own = peers.get(ownerOf(pod))
    for (const node of openTo(from)) {
      const load = (own?.get(node) ?? 0) * MANY_PODS + (byNode.get(node)?.size ?? 0)
      if (load >= least) continue
      best = node
      least = load
    }
    if (best === undefined) {
      homeless.push({ pod, from, counts })
      return
    }
    const uid = `again-${++made}`
    const { deletionTimestamp: _gone, ...metadata } = pod.metadata ?? {}
    const starting: DrainPod = {
      ...pod,
      metadata: { ...metadata, uid },
      status: { phase: 'Pending' },
    }
    const on = byNode.get(best) ?? new Map<string, DrainPod>()
    byNode.set(best, on.set(uid, starting))
    nodeOf.set(uid, best)
    meet(best, pod, 1)
    if (counts) missed.add(uid)
    later(readyMs, () => {
      // It may have been evicted again before it was Ready.
      if (on.get(uid) !== starting) return
      on.set(uid, {
        ...starting,
        status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
      })
      if (missed.delete(uid)) count(pod, 1)
    })
  }

  return {
    budgets,
    podsOn: (node) => [...(byNode.get(node)?.values() ?? [])],
    evict(uid) {
      const pod = byNode.get(nodeOf.get(uid) ?? '')?.get(uid)
      const [obstacle] = pod === undefined ? [] : forecast([pod], budgets)
      if (obstacle === undefined) end(uid)
      return obstacle?.message
    },
    remove: end,
    place() {
      const waiting = homeless
      homeless = []
      for (const { pod, from, counts } of waiting) settle(pod, from, counts)
    },
  }
}

const isReady = ({ status }: DrainPod): boolean =>
  status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true
