/** Failed: the node is tried again, turns out to be well after all, or waits for a person. */
import { type Blocker, blocker } from '../../api/reasons.ts'
import type { Outcome } from '../../api/record.ts'
import { compareToTarget } from '../../api/version.ts'
import { formatTime } from '../../base/clock.ts'
import { doneLabels } from '../../suc/labels.ts'
import { earlierPlansDone } from '../guards/after.ts'
import { isArmed, nextAttempt } from '../guards/failures.ts'
import { policyInForce } from '../guards/plan.ts'
import { nodeEndAnswer } from '../guards/policy-gates.ts'
import { outrankedBy } from '../guards/queue.ts'
import { versionAllowed } from '../guards/versions.ts'
import { partNotBack } from '../reconcile/control-plane.ts'
import { nodeEvent } from '../reconcile/events.ts'
import { patchNode, recordOf, withoutPast } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { hookBlockers, hookToken, requestHooks } from './hooks.ts'
import { heartbeatSince } from './proof.ts'
import { inPhase, heartbeatReadBlockers, type SlotAnswer, type NodeProgress } from './stage.ts'

/** After so many attempts a node that was lost is not tried again without an operator. */
const MAX_ATTEMPTS = 4

/** A node on which this very hash of the Plan has failed. */
export function failed(
  rollout: Rollout,
  node: NodeView,
  past: Outcome,
  reconcile: Reconcile,
): SlotAnswer {
  let gated: readonly Blocker[] = []
  // While a Plan repairs the node, its record belongs to that Plan.
  const repaired = recordOf(node).work !== undefined
  if (!repaired && hasSucceededAfterAll(rollout, node, past) && isWell(rollout, node, reconcile)) {
    gated = endBlockers(rollout, node, past, reconcile)
    if (gated.length === 0) return { slot: 'keep', progress: recover(rollout, node, reconcile) }
  }
  if (isArmed(rollout, past)) return { slot: 'again' }
  const failure = `attempt ${past.attempts} failed at ${past.at}: ${past.reason}: ${past.message}`
  if (past.lost !== undefined && past.attempts < MAX_ATTEMPTS) {
    if (node.ready !== 'True') {
      const message = `${failure}; if no upgrade pod had started, it is tried again when the node is back`
      return {
        slot: 'failed',
        progress: inPhase('Failed', blocker('PreviousFailure', message, { endedBy: 'cluster' })),
      }
    }
    // The node keeps its slot, so it goes first: others would wait for it.
    if (isUntouched(node, past.lost, reconcile)) return { slot: 'again' }
  }
  const next = nextAttempt(rollout, past)
  if (next === undefined) {
    const message = `${failure}; put the node right, then set drover.io/retry on the Plan to a new value`
    return {
      slot: 'failed',
      progress: inPhase('Failed', blocker('PreviousFailure', message), ...gated),
    }
  }
  if (reconcile.now.wall >= next) return { slot: 'retry' }
  reconcile.wakeAtWall(next)
  const message = `${failure}; the next begins at ${formatTime(next)}`
  return {
    slot: 'failed',
    progress: inPhase('Failed', blocker('BackingOff', message, { retryAt: next }), ...gated),
  }
}

/** Failures that only say that the machine was away for too long. */
const CAME_LATE: ReadonlySet<string> = new Set(['NodeLost', 'NodeNotReady', 'ControlPlaneAway'])

/**
 * The kubelet has changed to the target, or the Job succeeded and the machine came back later than
 * Drover waits by default, for example after installing firmware. A reboot that the policy required
 * must have happened.
 */
function hasSucceededAfterAll({ rules }: Rollout, node: NodeView, past: Outcome): boolean {
  const { reason, from = '', target, bootID } = past
  const booted =
    bootID === undefined ? reason !== 'NotRebooted' : node.bootID !== '' && node.bootID !== bootID
  if (!past.kubernetes)
    return (
      past.jobSucceeded === true &&
      booted &&
      CAME_LATE.has(reason) &&
      rules.verify.timeoutMs === undefined
    )
  return (
    compareToTarget(node.kubeletVersion, target) === 0 &&
    (reason === 'GateFailed' || (booted && compareToTarget(from, target) !== 0))
  )
}

const isWell = ({ key }: Rollout, node: NodeView, reconcile: Reconcile): boolean =>
  node.ready === 'True' &&
  partNotBack(node, undefined, reconcile) === undefined &&
  reconcile.podsOn(key, node.name).length === 0

/**
 * Whether a failed node that is due for a retry releases its slot and its cordon. Time alone does
 * not release it, because it may be broken, and its slot keeps the Plan from breaking the next. It
 * is released when it is outranked, or when it is healthy above the target and no attempt can
 * follow.
 */
export function failureReleased(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  const version = versionAllowed(rollout, node, reconcile)
  if (version?.reason === 'Downgrade' && isWell(rollout, node, reconcile)) return true
  if (
    policyInForce(rollout, reconcile) !== undefined ||
    rollout.rules.failure.uncordonOnFailure === 'Never'
  )
    return false
  return (
    outrankedBy(
      node,
      [version ?? [], earlierPlansDone(rollout, reconcile) ?? []].flat(),
      reconcile,
    ) !== undefined
  )
}

/**
 * The node is as it was, and its kubelet has ended the Job's pods without having started a
 * container.
 */
const isUntouched = (
  { kubeletVersion }: NodeView,
  { jobUID, from }: NonNullable<Outcome['lost']>,
  reconcile: Reconcile,
): boolean =>
  kubeletVersion === from &&
  reconcile.cluster.observed.unstarted?.get(jobUID) === true &&
  reconcile.podsOf(jobUID).length === 0

/**
 * The node is at the target after all. What the policy asks for before a node is done still counts.
 */
function endBlockers(
  rollout: Rollout,
  node: NodeView,
  past: Outcome,
  reconcile: Reconcile,
): readonly Blocker[] {
  if (rollout.rules.problem !== undefined) return [rollout.rules.problem]
  const { blockers, failed: unmet } = nodeEndAnswer(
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

/** The node is at the target after all: it is verified, and nothing is run. */
function recover(rollout: Rollout, node: NodeView, reconcile: Reconcile): NodeProgress {
  const { minReadyMs } = rollout.rules
  const subject = `${node.uid} ${rollout.hash}`
  if (!heartbeatSince(node, reconcile, reconcile.timers.since('recovered', subject).mono)) {
    const message = 'the node is at the target after all; waiting for a fresh heartbeat'
    return inPhase(
      'Verifying',
      ...heartbeatReadBlockers(node, reconcile),
      blocker('Verifying', message),
    )
  }
  if (!reconcile.timers.elapsed('recovered', subject, minReadyMs))
    return inPhase(
      'Verifying',
      blocker(
        'Verifying',
        `the node is at the target after all; it must stay Ready for ${minReadyMs / 1000} s`,
      ),
    )
  reconcile.step(node.name, [
    patchNode(node, withoutPast(recordOf(node), rollout.key), {
      uncordon: true,
      labels: doneLabels(rollout.plan, rollout.version, rollout.hash),
    }),
    nodeEvent(
      node,
      rollout.key,
      'Normal',
      'UpgradeComplete',
      `found at ${node.kubeletVersion} after a failure`,
    ),
  ])
  return inPhase('Done')
}
