/** The nodes that a Plan could take, in the order in which it takes them. */
import { ANNOTATION_DIGEST } from '../../api/names.ts'
import { runsExactly } from '../../api/version.ts'
import { doneLabels } from '../../suc/labels.ts'
import { candidateOrder, type KnownOrder } from '../../suc/order.ts'
import { blockedOn } from '../guards/failures.ts'
import { cordonedByOthers, whenCordoned } from '../guards/others.ts'
import { partNotBack } from '../pass/control-plane.ts'
import { joinedAhead } from '../guards/versions.ts'
import { recordOf, slotName, workOn } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import type { Rollout } from '../pass/rollout.ts'
import type { NodeView } from '../pass/world.ts'
import type { Slots } from './stage.ts'

/** Orders that are kept at once, each of one Plan and hash. */
const MAX_ORDERS = 32

/** Nodes that are labelled without an upgrade in one pass. */
const MAX_FOUND_DONE_A_PASS = 20

/** By Plan and hash. A cache: losing it changes nothing. */
const orders = new Map<string, KnownOrder>()

/**
 * Selected nodes that are not done and hold no slot, in SUC's order; those that somebody else has cordoned, and then those that could not be
 * drained, come last. Nodes that keep their slot to be tried again stand at both ends.
 */
export function candidates(rollout: Rollout, slots: Slots, pass: Pass): readonly NodeView[] {
  const held = pass.slots(rollout.key)
  const rest: NodeView[] = []
  const last: NodeView[] = []
  const undrained: NodeView[] = []
  for (const node of rollout.selected.values()) {
    if (node.labels[rollout.label] === rollout.hash || held.has(slotName(node))) continue
    // Its slot went with an earlier Plan of this name, and its upgrade is still driven to its end.
    if (workOn(node, rollout.key) !== undefined) continue
    if (blockedOn(rollout, node) !== undefined) undrained.push(node)
    else if (cordonedByOthers(node) && whenCordoned(rollout, node) !== 'Include') last.push(node)
    else rest.push(node)
  }
  return slots.again.concat(inOrder(rollout, rest), inOrder(rollout, last), inOrder(rollout, undrained), slots.retry)
}

function inOrder(rollout: Rollout, nodes: readonly NodeView[]): readonly NodeView[] {
  const name = `${rollout.ref.uid}/${rollout.hash}`
  let keys = orders.get(name)
  if (keys === undefined) {
    if (orders.size >= MAX_ORDERS) orders.clear()
    orders.set(name, (keys = new Map()))
  }
  return candidateOrder(rollout.ref.uid, rollout.hash, nodes, keys)
}

/** Labels the nodes that need no upgrade, a few in each pass, and returns the others. */
export function withoutDone(rollout: Rollout, nodes: readonly NodeView[], pass: Pass): readonly NodeView[] {
  if (!mayFindDone(rollout)) return nodes
  const done = new Set(nodes.filter((node) => isFoundDone(rollout, node, pass)))
  if (done.size === 0) return nodes
  for (const { name, uid, resourceVersion } of [...done].slice(0, MAX_FOUND_DONE_A_PASS)) {
    const labels = doneLabels(rollout.plan, rollout.version, rollout.hash)
    pass.step(name, [{ do: 'labelNode', node: name, uid, resourceVersion, labels }])
  }
  for (const node of done) pass.node(rollout.key, node.name, 'Done')
  return nodes.filter((node) => !done.has(node))
}

/** A Plan with Secrets or a pinned image may change more on a node than its version. */
function mayFindDone(rollout: Rollout): boolean {
  const { metadata, spec } = rollout.plan
  return rollout.kubernetes && (spec.secrets ?? []).length === 0 && (metadata.annotations[ANNOTATION_DIGEST] ?? '') === ''
}

/** The node is at the target or needs no upgrade, and the Plan has never worked on it. */
function isFoundDone(rollout: Rollout, node: NodeView, pass: Pass): boolean {
  // Any other Plan has more to do than to install the version, even where its policy has the kubelet verify it.
  const atTarget = rollout.kubernetesUpgrade && runsExactly(node.kubeletVersion, rollout.version)
  if (!atTarget && !joinedAhead(rollout, node, pass)) return false
  if (node.labels[rollout.label] !== undefined) return false
  if (node.ready !== 'True' || node.deleting || node.record?.ok === false) return false
  const { work, past } = recordOf(node)
  // Another Plan upgrades it, and its control plane may go before the Node shows that.
  if (work?.startedAt !== undefined) return false
  if (past?.[rollout.key] !== undefined || pass.podsOn(rollout.key, node.name).length > 0) return false
  return partNotBack(node, undefined, pass) === undefined
}
