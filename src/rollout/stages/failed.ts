/** Failed: the node is retried, turns out to be upgraded after all, or needs manual action. */
import { type Blocker, blocker, wasOnlyUnavailable } from '../../api/reasons/reasons.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import type { FailureRecord } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { doneLabels } from '../../suc/labels.ts'
import { requireEarlierPlansDone } from '../guards/earlier-plans.ts'
import { isNodeRetryRequested, nextAttempt } from '../guards/failures.ts'
import { evaluateNodeEndGates } from '../guards/gates.ts'
import { requireNotAborted, requireUsablePolicy } from '../guards/plan-eligibility.ts'
import { outrankedBy } from '../guards/queue.ts'
import { requireServersRestarted } from '../guards/restart.ts'
import { requireVersionAllowed } from '../guards/versions.ts'
import { passesRecoveryProbe } from '../probe/failed-node.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { componentNotRecovered } from '../reconcile/control-plane.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { nodeEvent } from '../reconcile/events.ts'
import { recordOf, withoutPast } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { staticPodProblem } from '../reconcile/static-pods.ts'
import { uncordon } from './cordon.ts'
import { hookBlockers, hookToken, requestHooks } from './hooks.ts'
import { heartbeatReadBlockers, inPhase, type SlotResult } from './stage.ts'
import { hasHeartbeatSince } from './verification-rules.ts'

/** After this many attempts, a lost node is no longer retried automatically. */
const MAX_ATTEMPTS = 4

/** Handles a node on which the Plan's current hash has failed. */
export function handleFailedNode(
  rollout: Rollout,
  node: NodeView,
  past: FailureRecord,
  reconcile: Reconcile,
): SlotResult {
  if (isGivenUp(rollout, node, reconcile)) return { slot: 'release' }
  let gated: readonly Blocker[] = []
  // While a Plan repairs the node, its record belongs to that Plan.
  const repaired = recordOf(node).work !== undefined
  if (
    !repaired &&
    hasSucceededAfterAll(rollout, node, past) &&
    isHealthy(rollout, node, reconcile) &&
    passesRecoveryProbe(rollout, node, past, reconcile)
  ) {
    gated = nodeEndBlockers(rollout, node, past, reconcile)
    if (gated.length === 0) return { slot: 'keep', progress: recover(rollout, node, reconcile) }
  }
  if (isNodeRetryRequested(rollout, node, past)) return { slot: 'again' }
  const failure = `attempt ${past.attempts} failed at ${past.at}: ${past.reason}: ${past.message}`
  if (past.lost !== undefined && past.attempts < MAX_ATTEMPTS) {
    if (node.ready !== 'True') {
      const message =
        `${failure}; the ${rollout.operation.name} will be retried when the node is Ready again, ` +
        'but only if no upgrade pod started during the failed attempt'
      return {
        slot: 'failed',
        progress: inPhase('Failed', blocker('PreviousFailure', message, { endedBy: 'cluster' })),
      }
    }
    // The node keeps its slot, so it goes first: others would wait for it.
    if (upgradeNeverRan(node, past.lost, reconcile)) return { slot: 'again' }
  }
  const next = nextAttempt(rollout, past)
  if (next === undefined) {
    const message =
      `${failure}; fix the node, ` +
      'then set annotation drover.io/retry on the Plan to a new value ("drover retry")'
    return {
      slot: 'failed',
      progress: inPhase('Failed', blocker('PreviousFailure', message), ...gated),
    }
  }
  if (reconcile.now.wall >= next) return { slot: 'retry' }
  reconcile.wakeAtWall(next)
  const message = `${failure}; retrying at ${formatTime(next)}`
  return {
    slot: 'failed',
    progress: inPhase('Failed', blocker('BackingOff', message, { retryAt: next }), ...gated),
  }
}

/** Otherwise a restart that is no longer wanted would keep upgrades and rollbacks waiting. */
const isGivenUp = (rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean =>
  !rollout.operation.changesSoftware &&
  requireNotAborted(rollout, reconcile) !== undefined &&
  isHealthy(rollout, node, reconcile)

/**
 * The kubelet has changed to the target, or the Job succeeded and the machine came back later than
 * Drover waits by default, for example after installing firmware. A reboot that the policy required
 * must have happened.
 */
function hasSucceededAfterAll({ rules }: Rollout, node: NodeView, past: FailureRecord): boolean {
  // An operator may have repaired this machine, while the next one still has the mistake.
  if (past.restart === true) return false
  const { reason, from = '', target, bootID } = past
  const booted =
    bootID === undefined ? reason !== 'NotRebooted' : node.bootID !== '' && node.bootID !== bootID
  // All but the network was verified.
  if (reason === 'NetworkBroken')
    return !past.kubernetes || compareToTarget(node.kubeletVersion, target) === 0
  if (!past.kubernetes)
    return (
      past.jobSucceeded === true &&
      booted &&
      wasOnlyUnavailable(reason) &&
      rules.verify.timeoutMs === undefined
    )
  return (
    compareToTarget(node.kubeletVersion, target) === 0 &&
    (reason === 'GateFailed' || (booted && compareToTarget(from, target) !== 0))
  )
}

const isHealthy = ({ key }: Rollout, node: NodeView, reconcile: Reconcile): boolean =>
  node.ready === 'True' &&
  componentNotRecovered(node, undefined, reconcile) === undefined &&
  staticPodProblem(node, recordOf(node).past?.[key]?.staticPods, reconcile) === undefined &&
  reconcile.podsOn(key, node.name).length === 0

/**
 * Returns whether a failed node that is due for a retry releases its slot and its cordon. Time
 * alone does not release it: it may be broken, and its slot keeps the Plan from breaking the next
 * node. It is released when it is outranked, or when it is healthy above the target and no attempt
 * can follow.
 */
export function shouldReleaseFailedNode(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): boolean {
  if (isGivenUp(rollout, node, reconcile)) return true
  // A restart that starts over needs its only slot for the servers.
  if (requireServersRestarted(rollout, node, reconcile) !== undefined)
    return isHealthy(rollout, node, reconcile)
  const version = requireVersionAllowed(rollout, node, reconcile)
  if (version?.reason === 'Downgrade' && isHealthy(rollout, node, reconcile)) return true
  if (
    requireUsablePolicy(rollout, reconcile) !== undefined ||
    rollout.rules.failure.uncordonOnFailure === 'Never'
  )
    return false
  return (
    outrankedBy(
      node,
      [version ?? [], requireEarlierPlansDone(rollout, reconcile) ?? []].flat(),
      reconcile,
    ) !== undefined
  )
}

/**
 * The node's version is unchanged, and its kubelet has ended the Job's pods without starting a
 * container.
 */
const upgradeNeverRan = (
  { kubeletVersion }: NodeView,
  { jobUID, from }: NonNullable<FailureRecord['lost']>,
  reconcile: Reconcile,
): boolean =>
  kubeletVersion === from &&
  reconcile.cluster.observed.unstarted?.get(jobUID) === true &&
  reconcile.podsOf(jobUID).length === 0

/**
 * The policy's NodeEnd gates and `after` hooks also apply to a node that recovers from a failure.
 */
function nodeEndBlockers(
  rollout: Rollout,
  node: NodeView,
  past: FailureRecord,
  reconcile: Reconcile,
): readonly Blocker[] {
  if (rollout.rules.problem !== undefined) return [rollout.rules.problem]
  const { blockers, failed: unmet } = evaluateNodeEndGates(
    rollout.key,
    node,
    `${past.hash}/${past.attempts}`,
    reconcile,
  )
  const gates = [...unmet.map(({ message }) => blocker('GateFailed', message)), ...blockers]
  const { after } = rollout.rules.hooks
  if (gates.length > 0 || after.length === 0) return gates
  const token = hookToken('after', { hash: past.hash, attempt: past.attempts, claimedAt: past.at })
  const missing = hookBlockers(after, node, token, reconcile)
  if (missing.length > 0) requestHooks(node, token, reconcile)
  return missing
}

/** Verifies and finishes a node that is at the target after all, without running a Job. */
function recover(rollout: Rollout, node: NodeView, reconcile: Reconcile): NodeReport {
  const { minReadyMs } = rollout.rules
  const subject = `${node.uid} ${rollout.hash}`
  if (
    !hasHeartbeatSince(node, reconcile, reconcile.timers.keepAndGetStart('recovered', subject).mono)
  ) {
    const message =
      'the node reached the target version after its upgrade had failed; ' +
      'waiting for a new heartbeat'
    return inPhase(
      'Verifying',
      ...heartbeatReadBlockers(node, reconcile),
      blocker('Verifying', message),
    )
  }
  if (!reconcile.timers.keepAndCheckElapsed('recovered', subject, minReadyMs))
    return inPhase(
      'Verifying',
      blocker(
        'Verifying',
        'the node reached the target version after its upgrade had failed; ' +
          `it must stay Ready for ${minReadyMs / 1000} s`,
      ),
    )
  reconcile.step(node.name, [
    uncordon(
      node,
      withoutPast(recordOf(node), rollout.key),
      doneLabels(rollout.plan, rollout.version, rollout.hash),
    ),
    nodeEvent(
      node,
      rollout.key,
      'Normal',
      'UpgradeComplete',
      `${rollout.operation.name} complete: the node recovered from a failure and runs ${node.kubeletVersion}`,
    ),
  ])
  return inPhase('Done')
}
