/**
 * Reads failures from node records: failed upgrades (the policy's `failure`) and drains that timed
 * out (`drain.onTimeout`; their guards are in drain-timeouts.ts).
 */
import { ANNOTATION_RETRY } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { DrainTimeoutRecord, FailureRecord, PlanKey } from '../../api/state/record.ts'
import { isNewRetry } from '../../api/state/retry.ts'
import { scaleIntOrPercent } from '../../kube/objects/int-or-percent.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { nodeCount } from '../reconcile/events.ts'
import { recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isDone, type Rollout } from '../reconcile/rollout.ts'

const failedNodesOf = ({ plan, key, hash }: Rollout, reconcile: Reconcile): readonly NodeView[] =>
  plan.status.applying
    .flatMap((hostname) => reconcile.nodeAt(hostname) ?? [])
    .filter((node) => !workOn(node, key) && recordOf(node).past?.[key]?.hash === hash)

/** No policy changes this limit, because the next node probably has the same configuration. */
function requireNoFailedRestart([failed]: readonly NodeView[]): Blocker | undefined {
  if (failed === undefined) return undefined
  return blocker(
    'MaxFailuresExceeded',
    `the restart has stopped because ${failed.name} failed; Drover cannot put an earlier ` +
      'configuration back, so correct the cause on every node before you retry',
    { blockedBy: `Node//${failed.name}` },
  )
}

/** Once `maxFailures` nodes have failed for a hash, the Plan claims only the failed nodes. */
export function requireFailedNodesWithinLimit(
  rollout: Rollout,
  reconcile: Reconcile,
): Blocker | undefined {
  return requireWithinLimit(rollout, failedNodesOf(rollout, reconcile))
}

/**
 * Returns true when the limit needs no operator, because the claims of these nodes will lift it.
 * A node that is down still counts, because its retry cannot start.
 */
export function isWithinLimitAfterRetries(
  rollout: Rollout,
  retried: ReadonlySet<NodeView>,
  reconcile: Reconcile,
): boolean {
  const staysFailed = (node: NodeView): boolean => !retried.has(node) || node.ready !== 'True'
  const failed = failedNodesOf(rollout, reconcile).filter(staysFailed)
  return requireWithinLimit(rollout, failed) === undefined
}

function requireWithinLimit(rollout: Rollout, failed: readonly NodeView[]): Blocker | undefined {
  const { hash, rules } = rollout
  const { policy, failure } = rules
  if (rollout.operation.stopsAtFirstFailure) return requireNoFailedRestart(failed)
  if (policy === undefined || hash === '') return undefined
  const limit = Math.max(1, scaleIntOrPercent(failure.maxFailures, rollout.selected.size, 'down'))
  if (failed.length < limit) return undefined
  return blocker(
    'MaxFailuresExceeded',
    `the rollout has stopped because ${nodeCount(failed.length)} failed ` +
      `(${failed[0]?.name}${failed.length > 1 ? ', …' : ''}) and the limit in RolloutPolicy ${policy.name} is ${limit}; ` +
      'fix the cause, then set annotation drover.io/retry on the Plan',
    { blockedBy: `Node//${failed[0]?.name}` },
  )
}

/**
 * Returns true when a failure may be retried: drover.io/retry has a new value, or the Plan's spec
 * was edited.
 */
export function isRetryRequested(
  { plan, ref }: Rollout,
  past: Pick<FailureRecord, 'planUID' | 'retrySeen' | 'generation'>,
): boolean {
  // A recreated Plan starts at the first generation again, so compare the UID too.
  if (past.planUID !== undefined && past.planUID !== ref.uid) return true
  const { annotations, generation } = plan.metadata
  return isNewRetry(annotations[ANNOTATION_RETRY], past.retrySeen) || generation !== past.generation
}

/** Like `isRetryRequested`, but the node's own drover.io/retry counts too. */
export const isNodeRetryRequested = (
  rollout: Rollout,
  { retry }: NodeView,
  past: FailureRecord | DrainTimeoutRecord,
): boolean => isRetryRequested(rollout, past) || isNewRetry(retry, past.nodeRetrySeen)

/** A failure record can outlive its slot, so check both. */
export const occupiesSlotAfterFailure = (
  { key }: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): boolean => recordOf(node).past?.[key] !== undefined && reconcile.hasSlot(key, node)

/** How long to wait after this many failed attempts, in milliseconds. */
export function backoffMs({ rules }: Rollout, tries: number): number {
  const { baseMs, capMs } = rules.failure.backoff
  return Math.min(baseMs * 2 ** (tries - 1), capMs)
}

/**
 * Wall-clock time of the next automatic attempt. Undefined when an operator has to set
 * drover.io/retry.
 */
export function nextAttempt(rollout: Rollout, past: FailureRecord): number | undefined {
  const at = Date.parse(past.at)
  if (past.attempts > rollout.rules.failure.retries || Number.isNaN(at)) return undefined
  return at + backoffMs(rollout, past.attempts)
}

/** Returns true when a retry of the failed node was requested, or its backoff is over. */
export function isRetryDue(node: NodeView, plan: PlanKey, { rollouts, now }: Reconcile): boolean {
  const [rollout, past] = [rollouts.get(plan), recordOf(node).past?.[plan]]
  if (rollout === undefined || past === undefined) return false
  const next = nextAttempt(rollout, past)
  return isNodeRetryRequested(rollout, node, past) || (next !== undefined && next <= now.wall)
}

/** Returns true when the failed node is not retried until an operator asks for it. */
export function needsManualRetry(node: NodeView, plan: PlanKey, { rollouts }: Reconcile): boolean {
  const [rollout, past] = [rollouts.get(plan), recordOf(node).past?.[plan]]
  if (rollout === undefined || past === undefined) return true
  return (
    past.hash === rollout.hash &&
    !isNodeRetryRequested(rollout, node, past) &&
    nextAttempt(rollout, past) === undefined
  )
}

/**
 * The record of a drain that timed out for this hash. Undefined while the Plan works on the node,
 * and once the node is done.
 */
export function drainTimeoutOf(rollout: Rollout, node: NodeView): DrainTimeoutRecord | undefined {
  const { work, blocked } = recordOf(node)
  const entry = blocked?.[rollout.key]
  if (entry?.hash !== rollout.hash || work?.plan === rollout.key || isDone(rollout, node))
    return undefined
  return entry
}

/** Returns true when the node stays cordoned until an operator sets drover.io/retry. */
export function isQuarantined(rollout: Rollout, node: NodeView): boolean {
  const entry = drainTimeoutOf(rollout, node)
  return entry?.how === 'Quarantine' && !isNodeRetryRequested(rollout, node, entry)
}
