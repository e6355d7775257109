/** Failed: the node is tried again, turns out to be well after all, or waits for a person. */
import { type Hold, hold } from '../../api/reasons.ts'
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
import { partNotBack } from '../pass/control-plane.ts'
import { nodeEvent } from '../pass/events.ts'
import { patchNode, recordOf, withoutPast } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import type { Rollout } from '../pass/rollout.ts'
import type { NodeView } from '../pass/world.ts'
import { hookHolds, hookToken, requestHooks } from './hooks.ts'
import { beatSince } from './proof.ts'
import { at, beatRefused, type SlotAnswer, type Standing } from './stage.ts'

/** After so many attempts a node that was lost is not tried again without an operator. */
const MAX_ATTEMPTS = 4

/** A node on which this very hash of the Plan has failed. */
export function failed(rollout: Rollout, node: NodeView, past: Outcome, pass: Pass): SlotAnswer {
  let gated: readonly Hold[] = []
  // While a Plan repairs the node, its record belongs to that Plan.
  const repaired = recordOf(node).work !== undefined
  if (!repaired && hasSucceededAfterAll(rollout, node, past) && isWell(rollout, node, pass)) {
    gated = endHolds(rollout, node, past, pass)
    if (gated.length === 0) return { slot: 'keep', standing: recover(rollout, node, pass) }
  }
  if (isArmed(rollout, past)) return { slot: 'again' }
  const failure = `attempt ${past.attempts} failed at ${past.at}: ${past.reason}: ${past.message}`
  if (past.lost !== undefined && past.attempts < MAX_ATTEMPTS) {
    if (node.ready !== 'True') {
      const message = `${failure}; if no upgrade pod had started, it is tried again when the node is back`
      return {
        slot: 'failed',
        standing: at('Failed', hold('PreviousFailure', message, { endedBy: 'cluster' })),
      }
    }
    // The node keeps its slot, so it goes first: others would wait for it.
    if (isUntouched(node, past.lost, pass)) return { slot: 'again' }
  }
  const next = nextAttempt(rollout, past)
  if (next === undefined) {
    const message = `${failure}; put the node right, then set drover.io/retry on the Plan to a new value`
    return { slot: 'failed', standing: at('Failed', hold('PreviousFailure', message), ...gated) }
  }
  if (pass.now.wall >= next) return { slot: 'retry' }
  pass.wakeAtWall(next)
  const message = `${failure}; the next begins at ${formatTime(next)}`
  return {
    slot: 'failed',
    standing: at('Failed', hold('BackingOff', message, { retryAt: next }), ...gated),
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

const isWell = ({ key }: Rollout, node: NodeView, pass: Pass): boolean =>
  node.ready === 'True' &&
  partNotBack(node, undefined, pass) === undefined &&
  pass.podsOn(key, node.name).length === 0

/**
 * Whether a failed node that is due for a retry releases its slot and its cordon. Time alone does
 * not release it, because it may be broken, and its slot keeps the Plan from breaking the next. It
 * is released when it is outranked, or when it is healthy above the target and no attempt can
 * follow.
 */
export function failureReleased(rollout: Rollout, node: NodeView, pass: Pass): boolean {
  const version = versionAllowed(rollout, node, pass)
  if (version?.reason === 'Downgrade' && isWell(rollout, node, pass)) return true
  if (
    policyInForce(rollout, pass) !== undefined ||
    rollout.rules.failure.uncordonOnFailure === 'Never'
  )
    return false
  return (
    outrankedBy(node, [version ?? [], earlierPlansDone(rollout, pass) ?? []].flat(), pass) !==
    undefined
  )
}

/**
 * The node is as it was, and its kubelet has ended the Job's pods without having started a
 * container.
 */
const isUntouched = (
  { kubeletVersion }: NodeView,
  { jobUID, from }: NonNullable<Outcome['lost']>,
  pass: Pass,
): boolean =>
  kubeletVersion === from &&
  pass.world.observed.unstarted?.get(jobUID) === true &&
  pass.podsOf(jobUID).length === 0

/**
 * The node is at the target after all. What the policy asks for before a node is done still counts.
 */
function endHolds(rollout: Rollout, node: NodeView, past: Outcome, pass: Pass): readonly Hold[] {
  if (rollout.rules.problem !== undefined) return [rollout.rules.problem]
  const { holds, failed: unmet } = nodeEndAnswer(
    rollout.key,
    node,
    `${past.hash}/${past.attempts}`,
    pass,
  )
  const gates = [...unmet.map(({ message }) => hold('GateFailed', message)), ...holds]
  const { after } = rollout.rules.hooks
  if (gates.length > 0 || after.length === 0) return gates
  const token = hookToken('after', { hash: past.hash, attempt: past.attempts, claimedAt: past.at })
  const missing = hookHolds(after, node, token, pass)
  if (missing.length > 0) requestHooks(node, token, pass)
  return missing
}

/** The node is at the target after all: it is verified, and nothing is run. */
function recover(rollout: Rollout, node: NodeView, pass: Pass): Standing {
  const { minReadyMs } = rollout.rules
  const subject = `${node.uid} ${rollout.hash}`
  if (!beatSince(node, pass, pass.timers.since('recovered', subject).mono)) {
    const message = 'the node is at the target after all; waiting for a fresh heartbeat'
    return at('Verifying', ...beatRefused(node, pass), hold('Verifying', message))
  }
  if (!pass.timers.elapsed('recovered', subject, minReadyMs))
    return at(
      'Verifying',
      hold(
        'Verifying',
        `the node is at the target after all; it must stay Ready for ${minReadyMs / 1000} s`,
      ),
    )
  pass.step(node.name, [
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
  return at('Done')
}
