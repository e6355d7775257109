/** Checks that each node is healthy, and that the controller would upgrade it. */
import { runsExactly, toReleaseForm } from '../../api/releases/version.ts'
import { type FailureRecord, isMachineIntact } from '../../api/state/record.ts'
import { plural } from '../../base/text.ts'
import { untoleratedTaints } from '../../kube/objects/taints.ts'
import type { Node } from '../../kube/objects/types.ts'
import {
  isCordonedByOthers,
  type NodeGuard,
  reasonGiven,
  requireHostname,
  requireNodeNotOnHold,
  requireNotCordonedByOthers,
  requireNotManagedElsewhere,
  requireTaintsTolerated,
} from '../../rollout/public/decisions.ts'
import {
  isLongOffline,
  isVirtual,
  type NodeView,
  planOfPods,
  recordOf,
  repairsUnready,
} from '../../rollout/public/state.ts'
import { tolerationsOf } from '../../suc/pod.ts'
import { type CheckedUpgrade, nodeRef } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

/** Node conditions, and the taints that the node lifecycle controller adds for them. */
const PRESSURES = new Map([
  ['MemoryPressure', 'node.kubernetes.io/memory-pressure'],
  ['DiskPressure', 'node.kubernetes.io/disk-pressure'],
  ['PIDPressure', 'node.kubernetes.io/pid-pressure'],
  ['NetworkUnavailable', 'node.kubernetes.io/network-unavailable'],
])

const CONDITION_TAINT = /^node\.kubernetes\.io\/(?!out-of-service$)/

export const pressuresOf = ({ status }: Node): readonly string[] =>
  (status?.conditions ?? []).flatMap(({ type, status: is }) =>
    is === 'True' && PRESSURES.has(type) ? [type] : [],
  )

/** @param pressures by the name of the node */
export function checkNodes(
  upgrade: CheckedUpgrade,
  pressures: ReadonlyMap<string, readonly string[]>,
): CheckOutcome {
  const { nodes } = upgrade
  const cordoned = nodes.filter(({ unschedulable }) => unschedulable).length
  const state =
    cordoned === 0
      ? 'none cordoned or under pressure'
      : `${cordoned} cordoned by Drover, none under pressure`
  return {
    problems: nodes.flatMap((node) => problemsOf(node, pressures.get(node.name) ?? [], upgrade)),
    passed: `${plural(nodes.length, 'node')} Ready, ${state}`,
  }
}

function problemsOf(
  node: NodeView,
  pressures: readonly string[],
  { pending, reconcile, rolloutOf, hasPlan }: CheckedUpgrade,
): readonly CheckProblem[] {
  if (isVirtual(node)) return [virtualNode(node)]
  const rollout = rolloutOf(node)
  const isPending = pending.has(node)
  const blockerOf = (guard: NodeGuard) => (isPending ? guard(rollout, node, reconcile) : undefined)
  const problems: CheckProblem[] = []
  const add = (code: CheckProblem['code'], blocks: boolean, message: string, fix: string): void => {
    const severity = blocks ? 'error' : 'warning'
    problems.push({ code, severity, object: nodeRef(node), message, fix })
  }
  const subject = `node ${node.name}`
  if (node.ready !== 'True')
    add(
      'NodeNotReady',
      // The controller continues without a machine that has been off for a long time.
      isPending && !isLongOffline(node, reconcile),
      `${subject} is not Ready (Ready=${node.ready})`,
      repairsUnready(rollout, node)
        ? 'None needed if the bad release is the cause. The rollback includes this node.'
        : 'Repair the node, or delete the Node if its machine is gone. Drover upgrades only Ready nodes.',
    )
  const taints = isPending ? untoleratedTaints(node.taints, tolerationsOf(planOfPods(rollout))) : []
  if (pressures.length > 0)
    add(
      'NodePressure',
      taints.some(({ key }) => pressures.some((type) => PRESSURES.get(type) === key)),
      `${subject} reports ${pressures.join(', ')}`,
      'Resolve the condition, which can keep the upgrade pod off the node. "kubectl describe node" shows the details.',
    )
  const failure = unresolvedFailure(node, reconcile)
  if (failure !== undefined)
    add(
      'NodeFailed',
      false,
      (failure.restart === true
        ? `the restart of ${subject}`
        : `the upgrade of ${subject} to ${toReleaseForm(failure.target)}`) +
        ` has failed (${failure.reason})` +
        (node.unschedulable ? ', and the node is cordoned' : ''),
      'Run "drover status" for the cause and the next step.',
    )
  // The findings above cover the taints of Kubernetes itself.
  const own = node.taints.filter(({ key }) => !CONDITION_TAINT.test(key))
  const tainted = isPending && requireTaintsTolerated(rollout, { ...node, taints: own }, reconcile)
  if (tainted && hasPlan(node)) {
    const isLasting = tainted.endedBy === 'person'
    add(
      'UntoleratedTaint',
      isLasting && !isLongOffline(node, reconcile),
      tainted.message,
      isLasting
        ? "Add the taint to the Plan's spec.tolerations, or remove it from the node."
        : 'None needed if the taint or the node is removed soon. Drover waits for that.',
    )
  }
  if (isCordonedByOthers(node)) {
    const blocks = blockerOf(requireNotCordonedByOthers) !== undefined
    add(
      'CordonedByOthers',
      blocks,
      `${subject} is cordoned${node.cordonOwner === undefined ? '' : ` (by ${node.cordonOwner})`}`,
      blocks
        ? 'Uncordon the node. Drover does not upgrade it until then.'
        : 'Uncordon the node if the cordon is no longer needed. Drover leaves it cordoned.',
    )
  }
  if (blockerOf(requireNodeNotOnHold) !== undefined)
    add(
      'NodeHeld',
      false,
      `${subject} is on hold${reasonGiven(node.hold ?? '')}`,
      'Remove the annotation drover.io/hold from the node when it may be upgraded.',
    )
  if (blockerOf(requireNotManagedElsewhere) !== undefined)
    add(
      'ManagedElsewhere',
      true,
      `${subject} is managed by ${node.provisioner}`,
      `Upgrade the cluster with ${node.provisioner}, or set managedElsewhere: Ignore in your RolloutPolicy.`,
    )
  if (blockerOf(requireHostname) !== undefined)
    add(
      'HostnameInvalid',
      true,
      node.hostnameOwner === undefined
        ? `${subject} has no kubernetes.io/hostname label`
        : `${subject} has the same kubernetes.io/hostname label as node ${node.hostnameOwner}`,
      'Give the node a unique kubernetes.io/hostname label. Upgrade Jobs are scheduled by it.',
    )
  if (node.windows)
    add(
      'WindowsNode',
      false,
      `${subject} runs Windows, for which there is no upgrade image`,
      'Upgrade the node manually, after the servers.',
    )
  return problems
}

/**
 * A rollback has nothing to do on a node that has restored itself. Its record stays, as evidence
 * against the release.
 */
function unresolvedFailure(
  node: NodeView,
  reconcile: CheckedUpgrade['reconcile'],
): FailureRecord | undefined {
  for (const [key, failure] of Object.entries(recordOf(node).past ?? {})) {
    const version = reconcile.planNamed(key)?.plan?.status.latestVersion ?? failure.target
    const isSetBack = version !== failure.target && runsExactly(node.kubeletVersion, version)
    if (!isSetBack || !isMachineIntact(failure)) return failure
  }
  return undefined
}

const virtualNode = (node: NodeView): CheckProblem => ({
  code: 'VirtualNode',
  severity: 'info',
  object: nodeRef(node),
  message: `node ${node.name} is virtual, so it is left out`,
  fix: 'None needed. Make sure that its provider supports the new version.',
})
