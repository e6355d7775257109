/** Topology spread constraints with `DoNotSchedule`, as kube-scheduler's filter evaluates them. */
import type { LabelSelector, Node, Pod, PodSpec } from '../../kube/objects/types.ts'
import { isTerminal } from '../kinds.ts'
import { keptOutBy, selects, wantsNode } from './matching.ts'

type Constraint = NonNullable<PodSpec['topologySpreadConstraints']>[number]

const SKEWED = "node(s) didn't match pod topology spread constraints"

export const requiredSpreadOf = (pod: Pod | undefined): Constraint[] =>
  (pod?.spec?.topologySpreadConstraints ?? []).filter(
    ({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule',
  )

/** Returns a function that says why a node may not take the pod, or undefined if it may. */
export function spreadFilter<N extends Node>(
  pod: Pod,
  nodes: Iterable<N>,
  podsOn: (node: N) => readonly Pod[],
): (node: N) => string | undefined {
  const constraints = requiredSpreadOf(pod)
  if (constraints.length === 0) return () => undefined
  const hasAllKeys = (node: N): boolean =>
    constraints.every((constraint) => domainOf(node, constraint) !== undefined)
  const labelled = [...nodes].filter(hasAllKeys)

  const checks = constraints.map((constraint) => {
    const selector = selectorOf(constraint, pod)
    const counts = new Map<string | undefined, number>()
    for (const node of labelled.filter((each) => isIncluded(each, constraint, pod))) {
      const domain = domainOf(node, constraint)
      const peers = podsOn(node).filter((other) => isPeer(other, selector, pod))
      counts.set(domain, (counts.get(domain) ?? 0) + peers.length)
    }
    const fewest = counts.size < (constraint.minDomains ?? 1) ? 0 : Math.min(...counts.values())
    const itself = selects(selector, pod.metadata?.labels) ? 1 : 0
    return (node: N): boolean =>
      (counts.get(domainOf(node, constraint)) ?? 0) + itself - fewest <= constraint.maxSkew
  })

  return (node) => {
    if (!hasAllKeys(node)) return `${SKEWED} (missing required label)`
    return checks.every((allows) => allows(node)) ? undefined : SKEWED
  }
}

const domainOf = (node: Node, { topologyKey }: Constraint): string | undefined =>
  node.metadata?.labels?.[topologyKey]

/** By default, a cordoned or tainted node is a domain too, although it cannot take the pod. */
function isIncluded(node: Node, constraint: Constraint, pod: Pod): boolean {
  if (constraint.nodeAffinityPolicy !== 'Ignore' && !wantsNode(pod, node)) return false
  return constraint.nodeTaintsPolicy !== 'Honor' || keptOutBy(pod, node) === undefined
}

function selectorOf(constraint: Constraint, pod: Pod): LabelSelector | undefined {
  const { labelSelector, matchLabelKeys = [] } = constraint
  if (labelSelector === undefined) return undefined
  const own = Object.entries(pod.metadata?.labels ?? {})
    .filter(([key]) => matchLabelKeys.includes(key))
    .map(([key, value]) => ({ key, operator: 'In', values: [value] }))
  return { ...labelSelector, matchExpressions: [...(labelSelector.matchExpressions ?? []), ...own] }
}

function isPeer(other: Pod, selector: LabelSelector | undefined, pod: Pod): boolean {
  const { matchLabels = {}, matchExpressions = [] } = selector ?? {}
  // Unlike elsewhere, an empty selector counts no pod.
  if (Object.keys(matchLabels).length + matchExpressions.length === 0) return false
  if (isTerminal(other) || other.metadata?.deletionTimestamp !== undefined) return false
  return (
    other.metadata?.namespace === pod.metadata?.namespace &&
    selects(selector, other.metadata?.labels)
  )
}
