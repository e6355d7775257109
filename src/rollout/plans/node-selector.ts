/** Finds the nodes that a Plan's `nodeSelector` matches. */
import { planLabel } from '../../api/names.ts'
import { isKnownImage } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isRestartPlan, restartMarkOf, restartRequestOf } from '../../api/state/restart.ts'
import { cachedByObject } from '../../base/cached.ts'
import { compileLabelSelector, matchesSelector } from '../../kube/objects/selector.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLinuxMachine } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'

interface Selection {
  readonly selected: ReadonlyMap<string, NodeView>
  readonly leftOut: readonly NodeView[]
}

/** `selectNodes` for a reconcile, in which Plans with the same selector share their work. */
export function selectedBy(plan: Plan, reconcile: Reconcile): Selection {
  const select = (): Selection => selectNodes(plan, reconcile.cluster.nodes)
  if (isRestartPlan(plan)) return select()
  if (
    reconcile
      .once('disabled labels', () => new Set(reconcile.cluster.nodes.flatMap(disabledLabels)))
      .has(planLabel(plan.metadata.name))
  )
    return select()
  return reconcile.once(
    `selection ${isKnownImage(plan.spec.upgrade.image)} ${JSON.stringify(plan.spec.nodeSelector)}`,
    select,
  )
}

const disabledLabels = cachedByObject(({ labels }: NodeView) =>
  Object.keys(labels).filter((key) => labels[key] === 'disabled'),
)

/** A restart lists its nodes, so that it never takes one that joins or is labeled later. */
function matcherOf(plan: Plan): (node: NodeView) => boolean {
  if (isRestartPlan(plan)) {
    const marks = new Set(restartRequestOf(plan)?.nodes)
    return (node) => marks.has(restartMarkOf(node))
  }
  const compiled = compileLabelSelector(plan.spec.nodeSelector)
  return ({ labels }) => compiled.is === 'Ok' && matchesSelector(compiled.selector, labels)
}

/**
 * Nodes that match the selector and are not excluded by the label value `disabled`, by name. The
 * Kubernetes upgrade images are for Linux machines only.
 */
export function selectNodes(plan: Plan, nodes: readonly NodeView[]): Selection {
  const { metadata, spec } = plan
  const matches = matcherOf(plan)
  const label = planLabel(metadata.name)
  const matched = nodes.filter((node) => matches(node) && node.labels[label] !== 'disabled')
  const linuxOnly = isKnownImage(spec.upgrade.image)
  const selected = new Map<string, NodeView>()
  const leftOut: NodeView[] = []
  for (const node of matched) {
    if (!linuxOnly || isLinuxMachine(node)) selected.set(node.name, node)
    else leftOut.push(node)
  }
  return { selected, leftOut }
}
