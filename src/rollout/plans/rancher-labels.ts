/** Finds the nodes that one of Rancher's upgrade Plans will select, but does not select yet. */
import { LABEL_RANCHER_UPGRADE } from '../../api/names.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { selectNodes } from './node-selector.ts'

/** The names of the old nodes that lack only Rancher's label. */
export function nodesAwaitingLabel(
  { plan, version, stepping }: Rollout,
  { cluster }: Reconcile,
): readonly string[] {
  const isRanchers =
    plan.metadata.labels['rancher-managed'] === 'true' &&
    plan.spec.nodeSelector?.matchExpressions?.some(({ key }) => key === LABEL_RANCHER_UPGRADE)
  if (isRanchers !== true) return []
  const asLabeled = cluster.nodes
    .filter(({ labels }) => labels[LABEL_RANCHER_UPGRADE] === undefined)
    .filter((node) => compareToTarget(node.kubeletVersion, stepping?.target ?? version) === -1)
    .map((node) => ({ ...node, labels: { ...node.labels, [LABEL_RANCHER_UPGRADE]: 'true' } }))
  return [...selectNodes(plan, asLabeled).selected.keys()].toSorted()
}
