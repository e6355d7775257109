/** Nodes that need no upgrade, and are labeled as done without a Job. */
import { ANNOTATION_DIGEST } from '../../api/names.ts'
import { runsExactly } from '../../api/releases/version.ts'
import { type FailureRecord, isMachineIntact } from '../../api/state/record.ts'
import { doneLabels } from '../../suc/labels.ts'
import { joinedAhead } from '../guards/versions.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { componentNotRecovered } from '../reconcile/control-plane.ts'
import type { Action } from '../reconcile/decision.ts'
import { patchNode, recordOf, withoutPast } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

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
  for (const node of [...done].slice(0, MAX_LABELED_PER_RECONCILE))
    reconcile.step(node.name, [labelAsDone(rollout, node)])
  for (const node of done) reconcile.node(rollout.key, node.name, 'Done')
  return nodes.filter((node) => !done.has(node))
}

function labelAsDone({ key, plan, version, hash }: Rollout, node: NodeView): Action {
  const labels = doneLabels(plan, version, hash)
  const record = recordOf(node)
  // Without its slot, the node is then uncordoned too.
  if (record.past?.[key] !== undefined)
    return { ...patchNode(node, withoutPast(record, key)), labels }
  const { name, uid, resourceVersion } = node
  return { is: 'labelNode', node: name, uid, resourceVersion, labels }
}

/**
 * The node is at the target or needs no upgrade, and the Plan has never claimed it, or has been set
 * back after an attempt that has left the machine intact.
 */
function isAlreadyDone(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  // Any other kind of Plan does more than install the version, even if its policy verifies the
  // kubelet version.
  const atTarget = rollout.kubernetesUpgrade && runsExactly(node.kubeletVersion, rollout.version)
  if (!atTarget && !joinedAhead(rollout, node, reconcile)) return false
  if (node.labels[rollout.label] !== undefined) return false
  if (node.ready !== 'True' || node.deleting || node.record?.is === 'Failed') return false
  const { work, past } = recordOf(node)
  // Another Plan is upgrading it, and its control plane may go down before the Node shows that.
  if (work?.startedAt !== undefined) return false
  const failure = past?.[rollout.key]
  if (failure !== undefined && (work !== undefined || !isSetBack(rollout, failure))) return false
  if (reconcile.podsOn(rollout.key, node.name).length > 0) return false
  return componentNotRecovered(node, undefined, reconcile) === undefined
}

const isSetBack = ({ version }: Rollout, failure: FailureRecord): boolean =>
  failure.target !== version && isMachineIntact(failure)
