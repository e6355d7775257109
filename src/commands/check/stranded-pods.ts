/** Finds the pods of a drained node that fit on no other node. It assumes that none is added. */
import { cachedByObject } from '../../base/cached.ts'
import {
  matchesNode,
  namesNode,
  type NodeTerms,
  type Placement,
  type Resources,
} from '../../kube/objects/placement.ts'
import { taintOutlook, untoleratedTaints } from '../../kube/objects/taints.ts'
import { CORDON_TAINTS } from '../../rollout/public/drains.ts'
import type { NodeView } from '../../rollout/public/state.ts'
import type { MovingPod, PodCensus } from './pod-census.ts'

export interface StrandedPod {
  readonly pod: MovingPod
  readonly why: string
  /** A new node would not help. */
  readonly isPinned: boolean
}

export interface Surroundings {
  readonly census: PodCensus
  readonly nodes: ReadonlyMap<string, NodeView>
  /** The nodes that accept pods. */
  readonly destinations: readonly NodeView[]
  /** By node. One that reports nothing has room for everything. */
  readonly allocatable: ReadonlyMap<string, Resources>
  /** The nodes that can reach a volume, by its claim. */
  readonly volumes: ReadonlyMap<string, NodeTerms>
}

/** What the pods of one drain have taken so far. */
type Arrivals = Map<NodeView, MovingPod[]>

type Rule = readonly [why: string, allows: (node: NodeView) => boolean]

const BOUND = 'its volume is bound to the node'

export function strandedPodsIn(world: Surroundings): (node: NodeView) => StrandedPod[] {
  const { census, destinations, volumes } = world
  const eligibleFor = cachedByObject((placement: Placement) =>
    destinations.filter((node) => ownRules(placement).every(([, allows]) => allows(node))),
  )
  return (from) => {
    const arrivals: Arrivals = new Map()
    const isOther = (node: NodeView): boolean => node !== from && node.windows === from.windows
    return (census.moving.get(from.name) ?? []).flatMap((pod) => {
      // It can return to its own node.
      if (untoleratedTaints(CORDON_TAINTS, pod.placement.tolerations).length === 0) return []
      const bound = pod.claims.flatMap((claim) => [volumes.get(claim)]).filter((terms) => !!terms)
      if (bound.some((terms) => namesNode(terms, from))) return { pod, why: BOUND, isPinned: true }
      const rules: readonly Rule[] = [
        [BOUND, (node) => bound.every((terms) => matchesNode(terms, node))],
        ['the other nodes already have its replicas', isApart(pod, from, arrivals, world)],
        ['no other node has room for its requests', (node) => fits(pod, node, arrivals, world)],
      ]
      const to = eligibleFor(pod.placement).find(
        (node) => isOther(node) && rules.every(([, allows]) => allows(node)),
      )
      if (to !== undefined) {
        arrivals.set(to, [...(arrivals.get(to) ?? []), pod])
        return []
      }
      const all = [...ownRules(pod.placement), ...rules]
      const why = firstToExclude(destinations.filter(isOther), all)
      return { pod, why, isPinned: pod.placement.selectors.some((terms) => namesNode(terms, from)) }
    })
  }
}

const ownRules = cachedByObject(({ selectors, tolerations }: Placement): readonly Rule[] => [
  [
    'its node selector or affinity matches no other node',
    (node) => selectors.every((terms) => matchesNode(terms, node)),
  ],
  [
    'it does not tolerate the taints of the other nodes',
    ({ taints }) =>
      untoleratedTaints(taints, tolerations).every((taint) => taintOutlook(taint) === 'Passes'),
  ],
])

function firstToExclude(nodes: readonly NodeView[], rules: readonly Rule[]): string {
  let left = nodes
  for (const [why, allows] of rules) {
    if (left.length === 0) break
    left = left.filter(allows)
    if (left.length === 0) return why
  }
  return 'no other node accepts pods'
}

function isApart(
  { placement, workload }: MovingPod,
  from: NodeView,
  arrivals: Arrivals,
  { nodes }: Surroundings,
): Rule[1] {
  if (placement.exclusiveKeys.length === 0) return () => true
  const peers = [
    ...workload.nodes.flatMap((name) => (name !== from.name && nodes.get(name)) || []),
    ...[...arrivals].flatMap(([node, pods]) =>
      pods.some((pod) => pod.workload === workload) ? node : [],
    ),
  ]
  const taken = placement.exclusiveKeys.map((key) => ({
    key,
    values: new Set(peers.flatMap(({ labels }) => labels[key] ?? [])),
  }))
  return ({ labels }) => taken.every(({ key, values }) => !values.has(labels[key] ?? '\0'))
}

/** Sums of fractions of a CPU are not exact. */
const ROUNDING = 1e-6

function fits(
  { requests }: MovingPod,
  node: NodeView,
  arrivals: Arrivals,
  { allocatable, census }: Surroundings,
): boolean {
  const total = allocatable.get(node.name)
  if (total === undefined) return true
  for (const [name, amount] of requests) {
    let used = census.requested.get(node.name)?.get(name) ?? 0
    for (const other of arrivals.get(node) ?? []) used += other.requests.get(name) ?? 0
    if (amount > 0 && used + amount > (total.get(name) ?? 0) + ROUNDING) return false
  }
  return true
}
