/** Skips the drain of a node that is patched in place, or whose pods have no safe way out. */
import { minorsBetween, parseCore } from '../../../api/releases/version.ts'
import {
  parseRelease,
  releaseUndoneBy,
  type RollbackStep,
} from '../../../api/state/rollback-request.ts'
import { taintOutlook, untoleratedTaints } from '../../../kube/objects/taints.ts'
import type { Taint } from '../../../kube/objects/types.ts'
import { isCordonedByOthers } from '../../guards/node-in-use.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { isVirtual, recordOf, workOn } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import { type Rollout, targetOf } from '../../reconcile/rollout.ts'
import { isRebootExpected, patchesInPlace } from '../../reconcile/service-start.ts'
import { repairsUnready } from '../../reconcile/unready.ts'

const DRAIN_SKIPPED = 'not drained, because no other node can run its pods'

/**
 * Returns whether the Plan's drain is skipped on this node. Once the node is claimed, changes to
 * other nodes no longer matter, so a drain never ends halfway. An edit that makes the Plan do more
 * than restart the service brings the drain back.
 */
export function skipsDrain(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  if (rollout.plan.spec.drain === undefined || !onlyRestartsService(rollout)) return false
  const work = workOn(node, rollout.key)
  if (work !== undefined) return work.drainSkipped === true
  return (
    isPatchedInPlace(rollout, node) ||
    cannotBeDrained(rollout, node) ||
    isOnlyPlaceForPods(node, reconcile) ||
    risksBadRelease(rollout, node, reconcile)
  )
}

/** The node gets a patch, a patch's rollback or a restart, and no reboot. False if that is unknown. */
export function mayKeepPods(rollout: Rollout, node: NodeView): boolean {
  if (!onlyRestartsService(rollout)) return false
  if (!rollout.operation.changesSoftware) return true
  const to = parseRelease(rollout.version)
  return to !== undefined && keepsMinorVersion(node, { to })
}

export const isPatchedInPlace = (rollout: Rollout, node: NodeView): boolean =>
  patchesInPlace(rollout, targetOf(rollout)) && mayKeepPods(rollout, node)

/**
 * Without a network plugin, evicted pods never finish terminating (`stopPodSandbox` in containerd's
 * internal/cri/server/sandbox_stop.go).
 */
const cannotBeDrained = (rollout: Rollout, node: NodeView): boolean =>
  rollout.rollingBack !== undefined &&
  repairsUnready(rollout, node) &&
  keepsMinorVersion(node, rollout.rollingBack)

/** For a node whose drain is skipped. */
export function skippedDrainText(rollout: Rollout, node: NodeView, reconcile: Reconcile): string {
  if (workOn(node, rollout.key)?.wasNotReady === true)
    return 'not drained, because it was not Ready'
  if (isPatchedInPlace(rollout, node)) return 'not drained, because it is patched in place'
  return avoidsBadRelease(rollout) && !isOnlyPlaceForPods(node, reconcile)
    ? 'not drained, so that its pods do not move to a node with the bad release'
    : DRAIN_SKIPPED
}

const avoidsBadRelease = ({ rules, operation }: Rollout): boolean =>
  rules.workloads === 'Protect' && operation.repairs

/** Kubernetes requires a drain before a kubelet changes its minor version. */
export function keepsMinorVersion(
  { kubeletVersion }: NodeView,
  { to }: Pick<RollbackStep, 'to'>,
): boolean {
  const running = parseCore(kubeletVersion)
  return running !== undefined && minorsBetween(running, to) === 0
}

/** Tainted and cordoned nodes count too: a pod may tolerate the taint, and the cordon may end. */
function risksBadRelease(rollout: Rollout, node: NodeView, { cluster }: Reconcile): boolean {
  const step = rollout.rollingBack
  if (step === undefined || !avoidsBadRelease(rollout)) return false
  if (!keepsMinorVersion(node, step)) return false
  return cluster.nodes.some((other) => other !== node && runsOrInstallsBadRelease(other, step))
}

export function runsOrInstallsBadRelease(node: NodeView, step: RollbackStep): boolean {
  if (releaseUndoneBy(step, node.kubeletVersion) !== undefined) return true
  const { work } = recordOf(node)
  return work?.startedAt !== undefined && releaseUndoneBy(step, work.target) !== undefined
}

export const isOnlyPlaceForPods = (node: NodeView, { cluster }: Reconcile): boolean =>
  !cluster.nodes.some((other) => other !== node && canRunPodsOf(node, other))

/**
 * Containers keep running while RKE2 or K3s restarts, so pods that have nowhere to go are better
 * left alone. Evicting an admission webhook that fails closed would even block the upgrade pod.
 * Containers do not survive a reboot, and the effect of another Plan's script is unknown.
 */
const onlyRestartsService = (rollout: Rollout): boolean =>
  (rollout.kubernetesUpgrade || !rollout.operation.changesSoftware) && !isRebootExpected(rollout)

/**
 * A node that is not Ready, or cordoned by Drover, counts, because it is expected back. The pods of
 * a node tolerate its taints, so they can go to a node with the same ones.
 */
export function canRunPodsOf(node: NodeView, other: NodeView): boolean {
  if (isCordonedByOthers(other) || other.windows !== node.windows || isVirtual(other)) return false
  const same = (taint: Taint) =>
    node.taints.some(
      ({ key, value, effect }) =>
        key === taint.key && value === taint.value && effect === taint.effect,
    )
  return untoleratedTaints(other.taints, []).every(
    (taint) => taintOutlook(taint) === 'Passes' || same(taint),
  )
}
