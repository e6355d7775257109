/** Reports why the candidates of a Plan were not claimed. */
import type { Blocker } from '../../api/reasons/reasons.ts'
import { failureLimitBlockers } from '../guards/drain-timeouts.ts'
import { drainTimeoutOf, isWithinLimitAfterRetries } from '../guards/failures.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

/** A candidate for a claim. It has no blockers if it is claimed, or is about to be. */
export interface CheckedCandidate {
  readonly node: NodeView
  readonly blockers: readonly Blocker[]
  /** The queue waits for it, because it is almost ready to be claimed. */
  readonly isAwaited: boolean
}

/**
 * How many candidates are reported by name; the others are only counted. Nodes that could not be
 * drained come last in the queue but may block others, so they have a separate allowance of the
 * same size.
 */
const MAX_REPORTED = 50

/** Other waits may depend on the very nodes that the limit holds back. */
const STEPS_BEFORE_CLAIM: ReadonlySet<Blocker['reason']> = new Set([
  'CheckingCrds',
  'CheckingImages',
  'ConfirmingQuorum',
  'GatePending',
  'Pulling',
])

const isStarting = ({ blockers, isAwaited }: CheckedCandidate): boolean =>
  isAwaited ||
  blockers.every(({ reason, endedBy }) => STEPS_BEFORE_CLAIM.has(reason) && endedBy !== 'person')

/**
 * Failed nodes count towards `maxFailures` until they are claimed again. The limit keeps other
 * nodes waiting for that long, but it needs no operator while the retries make progress.
 */
function areRetriesLiftingLimit(
  rollout: Rollout,
  retried: ReadonlySet<NodeView>,
  checked: readonly CheckedCandidate[],
  reconcile: Reconcile,
): boolean {
  const { key } = rollout
  if (retried.size === 0 || !isWithinLimitAfterRetries(rollout, retried, reconcile)) return false
  return (
    checked.some((candidate) => retried.has(candidate.node) && isStarting(candidate)) ||
    reconcile.nodesInSlots(key).some((node) => workOn(node, key) !== undefined)
  )
}

export function reportCandidates(
  rollout: Rollout,
  retried: ReadonlySet<NodeView>,
  checked: readonly CheckedCandidate[],
  reconcile: Reconcile,
): void {
  const isLimitLifting = areRetriesLiftingLimit(rollout, retried, checked, reconcile)
  const isReported = ({ reason }: Blocker): boolean =>
    !(isLimitLifting && reason === 'MaxFailuresExceeded')
  for (const found of failureLimitBlockers(rollout, reconcile))
    if (found !== undefined && isReported(found)) reconcile.blockPlan(rollout.key, found)
  const reported = { undrained: 0, others: 0 }
  let canProgress = false
  for (const { node, blockers } of checked) {
    if (!blockers.some(isReported)) continue
    for (const { retryAt } of blockers) if (retryAt !== undefined) reconcile.wakeAtWall(retryAt)
    // A Plan counts as stalled when all reported nodes need manual action.
    const isFirstToProgress = !canProgress && !blockers.some(({ endedBy }) => endedBy === 'person')
    const kind = drainTimeoutOf(rollout, node) === undefined ? 'others' : 'undrained'
    if (++reported[kind] <= MAX_REPORTED || isFirstToProgress)
      reconcile.node(rollout.key, node.name, 'Pending', ...blockers)
    if (isFirstToProgress) canProgress = true
  }
}
