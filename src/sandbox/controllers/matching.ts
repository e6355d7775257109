import type {
  LabelSelector,
  Node,
  NodeSelectorTerm,
  PersistentVolume,
  Pod,
  Taint,
  Toleration,
} from '../../kube/objects/types.ts'
import { meets } from '../requirement.ts'

type Labels = Readonly<Record<string, string>>

/** Evaluates a `metav1.LabelSelector`: a missing one matches nothing, an empty one everything. */
export function selects(selector: LabelSelector | undefined, labels: Labels | undefined): boolean {
  if (selector === undefined) return false
  for (const [key, value] of Object.entries(selector.matchLabels ?? {}))
    if (labels?.[key] !== value) return false
  return (selector.matchExpressions ?? []).every((term) => meets(term, labels?.[term.key]))
}

function termMatches(term: NodeSelectorTerm, node: Node): boolean {
  const { matchExpressions = [], matchFields = [] } = term
  if (matchExpressions.length === 0 && matchFields.length === 0) return false
  const labels = node.metadata?.labels
  return (
    matchExpressions.every((need) => meets(need, labels?.[need.key])) &&
    matchFields.every((need) => need.key === 'metadata.name' && meets(need, node.metadata?.name))
  )
}

/** Checks nodeSelector and required node affinity. */
export function wantsNode(pod: Pod, node: Node): boolean {
  for (const [key, value] of Object.entries(pod.spec?.nodeSelector ?? {}))
    if (node.metadata?.labels?.[key] !== value) return false
  const terms =
    pod.spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
      ?.nodeSelectorTerms
  return terms === undefined || terms.some((term) => termMatches(term, node))
}

export function isVolumeReachable({ spec }: PersistentVolume, node: Node): boolean {
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms
  return terms === undefined || terms.some((term) => termMatches(term, node))
}

export function anyTolerates(
  tolerations: readonly Toleration[] | undefined,
  taint: Taint,
): boolean {
  return tolerations?.some((toleration) => toleratesTaint(toleration, taint)) ?? false
}

export function toleratesTaint(toleration: Toleration, taint: Taint): boolean {
  if ((toleration.effect ?? '') !== '' && toleration.effect !== taint.effect) return false
  if ((toleration.key ?? '') !== '' && toleration.key !== taint.key) return false
  if ((toleration.key ?? '') === '' && toleration.operator !== 'Exists') return false
  return toleration.operator === 'Exists' || (toleration.value ?? '') === (taint.value ?? '')
}

export const CORDON: Taint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }

/** Returns the first taint that keeps the pod off the node. A cordon counts without its taint. */
export function keptOutBy(pod: Pod, { spec }: Node): Taint | undefined {
  return [...(spec?.taints ?? []), ...(spec?.unschedulable ? [CORDON] : [])].find(
    (taint) => taint.effect !== 'PreferNoSchedule' && !anyTolerates(pod.spec?.tolerations, taint),
  )
}

/**
 * Returns the hostname labels or node names that the pod is pinned to; undefined when all nodes
 * have to be checked.
 */
export function pinnedTo(
  pod: Pod,
): { readonly by: 'hostname' | 'name'; readonly values: readonly string[] } | undefined {
  const terms =
    pod.spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
      ?.nodeSelectorTerms
  if (terms?.length === 1) {
    const field = terms[0]?.matchFields?.find(
      (need) => need.key === 'metadata.name' && need.operator === 'In',
    )
    if (field !== undefined) return { by: 'name', values: field.values ?? [] }
    const label = terms[0]?.matchExpressions?.find(
      (need) => need.key === 'kubernetes.io/hostname' && need.operator === 'In',
    )
    if (label !== undefined) return { by: 'hostname', values: label.values ?? [] }
  }
  const selected = pod.spec?.nodeSelector?.['kubernetes.io/hostname']
  return selected === undefined ? undefined : { by: 'hostname', values: [selected] }
}
