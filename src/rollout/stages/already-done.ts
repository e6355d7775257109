/** Nodes that need no upgrade, and are labeled as done without a Job. */
import { ANNOTATION_DIGEST } from '../../api/names.ts'
import { runsExactly } from '../../api/version.ts'
import { doneLabels } from '../../suc/labels.ts'
import { joinedAhead } from '../guards/versions.ts'
import { componentNotRecovered } from '../reconcile/control-plane.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'

const MAX_LABELED_PER_RECONCILE = 20

/** Labels the nodes that need no upgrade, a few in each reconcile, and returns the others. */
export function skipAlreadyDone(
  rollout: Rollout,
  nodes: readonly NodeView[],
  reconcile: Reconcile,
): readonly NodeView[] {
  const { metadata, spec } = rollout.plan
  // A Plan with Secrets or a pinned image may change more on a node than its version.
  if (
    !rollout.kubernetes ||
    (spec.secrets ?? []).length > 0 ||
    (metadata.annotations[ANNOTATION_DIGEST] ?? '') !== ''
  )
    return nodes
  const done = new Set(nodes.filter((node) => isAlreadyDone(rollout, node, reconcile)))
  if (done.size === 0) return nodes
  for (const { name, uid, resourceVersion } of [...done].slice(0, MAX_LABELED_PER_RECONCILE)) {
    const labels = doneLabels(rollout.plan, rollout.version, rollout.hash)
    reconcile.step(name, [{ do: 'labelNode', node: name, uid, resourceVersion, labels }])
  }
  for (const node of done) reconcile.node(rollout.key, node.name, 'Done')
  return nodes.filter((node) => !done.has(node))
}

/** The node is at the target or needs no upgrade, and the Plan has never claimed it. */
function isAlreadyDone(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  // Any other kind of Plan does more than install the version, even if its policy verifies the
  // kubelet version.
  const atTarget = rollout.kubernetesUpgrade && runsExactly(node.kubeletVersion, rollout.version)
  if (!atTarget && !joinedAhead(rollout, node, reconcile)) return false
  if (node.labels[rollout.label] !== undefined) return false
  if (node.ready !== 'True' || node.deleting || node.record?.ok === false) return false
  const { work, past } = recordOf(node)
  // Another Plan is upgrading it, and its control plane may go down before the Node shows that.
  if (work?.startedAt !== undefined) return false
  if (past?.[rollout.key] !== undefined || reconcile.podsOn(rollout.key, node.name).length > 0)
    return false
  return componentNotRecovered(node, undefined, reconcile) === undefined
}
