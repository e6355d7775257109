/**
 * Tracks the slots of all Plans in all trusted namespaces, including claims made in this reconcile.
 * A node is in flight when it is in a Plan's `applying`, or its record has unfinished work. Guards
 * use these counts, so two candidates in one reconcile never get the same slot.
 */
import { LABEL_NODE, LABEL_PLAN } from '../../api/names.ts'
import { classify } from '../../api/plan/classify.ts'
import type { PlanKey, Work } from '../../api/state/record.ts'
import { getOrSet } from '../../base/cached.ts'
import type { ClusterState, NodeView } from './cluster-state.ts'
import { isAvailable, isLabeledServer, recordOf, slotName } from './node.ts'

export interface SlotOwner {
  readonly plan: PlanKey
  /**
   * The Plan failed on the node: nothing runs until an operator sets drover.io/retry on the Plan.
   */
  readonly failed: boolean
}

export interface SlotLedger {
  /** Slots of a Plan, by hostname: its `applying`, and the nodes that it works on. */
  slots(plan: PlanKey): ReadonlySet<string>
  hasSlot(plan: PlanKey, node: NodeView): boolean
  /** Other Plans that work on the node, or keep it cordoned after a failure. */
  othersOn(node: NodeView, plan: PlanKey): readonly SlotOwner[]
  /** Returns true when the Plan has failed on the node and has not claimed it again. */
  isFailed(node: NodeView, plan: PlanKey): boolean
  /** Returns true when the node is in flight for a disruptive Plan. */
  disrupted(node: NodeView): boolean
  /**
   * The Plan that works on the node, or a disruptive Plan that failed there. The failure of a
   * non-disruptive Plan counts only for that Plan.
   */
  inFlight(node: NodeView): SlotOwner | undefined
  /**
   * Names of the unavailable nodes: not Ready, unschedulable, or in flight for a disruptive Plan.
   */
  unavailable(): ReadonlySet<string>
  claim(plan: PlanKey, node: NodeView): void
  release(plan: PlanKey, hostname: string): void
}

export function createSlotLedger(cluster: ClusterState): SlotLedger {
  const slots = new Map<PlanKey, Set<string>>()
  const holders = new Map<string, Set<PlanKey>>()
  const disruptive = new Set<PlanKey>()
  const failures = new Set<string>()
  let unavailable: Set<string> | undefined
  const hasSlot = (plan: PlanKey, node: NodeView): boolean =>
    slots.get(plan)?.has(slotName(node)) === true
  const add = (plan: PlanKey, hostname: string) => {
    getOrSet(slots, plan, () => new Set()).add(hostname)
    getOrSet(holders, hostname, () => new Set()).add(plan)
  }
  /**
   * A kubelet can write any record on its own Node, but neither Plans nor Jobs. Without this check,
   * a worker could occupy the slots of unrelated Plans. Servers are trusted, because whoever
   * controls their kubelet controls the cluster anyway. A deleted Plan has no slots to occupy.
   */
  const isBacked = (node: NodeView, { plan, jobUID }: Work): boolean =>
    isLabeledServer(node) ||
    !plans.has(plan) ||
    hasSlot(plan, node) ||
    cluster.jobs.some(
      ({ uid, namespace, labels }) =>
        uid === jobUID &&
        labels[LABEL_NODE] === node.name &&
        `${namespace}/${labels[LABEL_PLAN]}` === plan,
    )
  const plans = new Set(cluster.plans.map(({ key }) => key))
  const { namespace: own, trustedNamespaces: trusted } = cluster.settings
  for (const view of cluster.plans) {
    if (view.namespace !== own && trusted?.includes(view.namespace) === false) continue
    // A Plan that cannot be read may be disruptive.
    if (view.plan === undefined || classify(view.plan).disruptive) disruptive.add(view.key)
    for (const hostname of (view.plan === undefined ? view : view.plan.status).applying)
      add(view.key, hostname)
  }
  for (const node of cluster.nodes) {
    if (node.record?.is !== 'Ok') continue
    const { work, past } = node.record.record
    for (const plan of Object.keys(past ?? {}))
      if (work?.plan !== plan) failures.add(`${plan} ${slotName(node)}`)
    if (work === undefined || !isBacked(node, work)) continue
    add(work.plan, slotName(node))
    if (work.disruptive) disruptive.add(work.plan)
  }
  const none: ReadonlySet<string> = new Set()
  const isFailed = (node: NodeView, plan: PlanKey) => failures.has(`${plan} ${slotName(node)}`)
  const holdersOf = (node: NodeView): SlotOwner[] =>
    [...(holders.get(slotName(node)) ?? [])].map((plan) => ({ plan, failed: isFailed(node, plan) }))
  const disrupted = (node: NodeView): boolean =>
    holdersOf(node).some(({ plan }) => disruptive.has(plan))
  return {
    slots: (plan) => slots.get(plan) ?? none,
    hasSlot,
    isFailed,
    othersOn: (node, own) =>
      holdersOf(node).filter(
        ({ plan, failed }) => plan !== own && (!failed || recordOf(node).cordon?.plan === plan),
      ),
    inFlight: (node) => holdersOf(node).find(({ plan, failed }) => !failed || disruptive.has(plan)),
    disrupted,
    unavailable() {
      unavailable ??= new Set(
        cluster.nodes
          .filter((node) => !isAvailable(node) || disrupted(node))
          .map((node) => node.name),
      )
      return unavailable
    },
    claim(plan, node) {
      unavailable = undefined
      failures.delete(`${plan} ${slotName(node)}`)
      add(plan, slotName(node))
    },
    release(plan, hostname) {
      unavailable = undefined
      slots.get(plan)?.delete(hostname)
      holders.get(hostname)?.delete(plan)
    },
  }
}
