/** What a pod requires of a node, by the scheduler's rules. Preferences never keep a pod pending. */
import { amountOf } from './quantity.ts'
import { compileLabelSelector, matchesSelector } from './selector.ts'
import type { NodeSelectorRequirement, NodeSelectorTerm, Pod, Toleration } from './types.ts'

/** Amounts by the name of the resource. */
export type Resources = ReadonlyMap<string, number>

/** A node must match one of the terms. */
export type NodeTerms = readonly NodeSelectorTerm[]

export interface Placement {
  /** A node must match each. */
  readonly selectors: readonly NodeTerms[]
  readonly tolerations: readonly Toleration[]
  /** Node labels whose value no two pods of the workload may share. */
  readonly exclusiveKeys: readonly string[]
}

export function placementOf({ metadata, spec }: Pod): Placement {
  const { nodeAffinity, podAntiAffinity } = spec?.affinity ?? {}
  const matchExpressions = Object.entries(spec?.nodeSelector ?? {}).map(([key, value]) => ({
    key,
    operator: 'In',
    values: [value],
  }))
  const affinity = nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms
  const againstItself = (
    podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []
  ).filter(({ labelSelector, namespaces = [] }) => {
    const compiled = compileLabelSelector(labelSelector)
    const isOwnNamespace = namespaces.length === 0 || namespaces.includes(metadata?.namespace ?? '')
    return (
      isOwnNamespace && compiled.is === 'Ok' && matchesSelector(compiled.selector, metadata?.labels)
    )
  })
  return {
    selectors: [
      ...(matchExpressions.length === 0 ? [] : [[{ matchExpressions }]]),
      ...(affinity === undefined ? [] : [affinity]),
    ],
    tolerations: spec?.tolerations ?? [],
    exclusiveKeys: againstItself.map(({ topologyKey }) => topologyKey),
  }
}

/** Leaves out init containers and the overhead, so it is never more than the scheduler counts. */
export function requestsOf({ spec }: Pod): Resources {
  const total = new Map([['pods', 1]])
  for (const { resources } of spec?.containers ?? [])
    for (const [name, amount] of amountsOf(resources?.requests ?? {}))
      total.set(name, (total.get(name) ?? 0) + amount)
  return total
}

export const amountsOf = (quantities: Readonly<Record<string, string>>): Resources =>
  new Map(Object.entries(quantities).map(([name, text]) => [name, amountOf(String(text)) ?? 0]))

export interface LabeledNode {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
}

export const matchesNode = (terms: NodeTerms, node: LabeledNode): boolean =>
  terms.some(
    ({ matchExpressions = [], matchFields = [] }) =>
      matchExpressions.length + matchFields.length > 0 &&
      matchExpressions.every((requirement) => holds(requirement, node.labels[requirement.key])) &&
      matchFields.every((requirement) => holds(requirement, node.name)),
  )

/** Whether each term names only this node, so that no other can ever match. */
export const namesNode = (terms: NodeTerms, { name, labels }: LabeledNode): boolean =>
  terms.every(({ matchExpressions = [], matchFields = [] }) =>
    [...matchExpressions, ...matchFields].some(
      ({ operator, values = [] }) =>
        operator === 'In' &&
        values.every((value) => value === name || value === labels['kubernetes.io/hostname']),
    ),
  )

function holds({ operator, values = [] }: NodeSelectorRequirement, value?: string): boolean {
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value)
    case 'NotIn':
      return value === undefined || !values.includes(value)
    case 'Exists':
      return value !== undefined
    case 'DoesNotExist':
      return value === undefined
    case 'Gt':
      return Number(value) > Number(values[0])
    default:
      return Number(value) < Number(values[0])
  }
}
