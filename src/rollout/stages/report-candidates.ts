/** Reports why the candidates of a Plan were not claimed. */
import type { Blocker } from '../../api/reasons/reasons.ts'
import { drainTimeoutOf, isWithinLimitAfterRetries } from '../guards/failures.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { claimKey, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

/** A candidate for a claim. It has no blockers if it is claimed, or is about to be. */
export interface CheckedCandidate {
  readonly node: NodeView
  readonly blockers: readonly Blocker[]
  /** What its checks have reported on the Plan instead. */
  readonly planBlockers: readonly Blocker[]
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
  'Pulling',
])

/** These usually end with the first response. If not, the failure itself may be their cause. */
const BRIEF_STEPS: ReadonlySet<Blocker['reason']> = new Set(['GatePending', 'KuredLocked'])

const BRIEF_MS = 10_000

function isStarting(
  { node, blockers, planBlockers, isAwaited }: CheckedCandidate,
  { timers }: Reconcile,
): boolean {
  const endsByItself = ({ reason, endedBy, retryAt }: Blocker): boolean => {
    if (endedBy === 'person') return false
    if (!BRIEF_STEPS.has(reason)) return STEPS_BEFORE_CLAIM.has(reason)
    // A passing gate waits for its `stableFor` until then.
    if (retryAt !== undefined) return true
    return !timers.keepAndCheckElapsed('retryWaiting', node.uid, BRIEF_MS)
  }
  return isAwaited || [...blockers, ...planBlockers].every(endsByItself)
}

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
  if (!isWithinLimitAfterRetries(rollout, retried, reconcile)) return false
  // Each is asked, so that their timers run at the same time.
  const starting = checked.filter((each) => retried.has(each.node) && isStarting(each, reconcile))
  const isInProgress = (node: NodeView): boolean =>
    workOn(node, rollout.key) !== undefined || isBeingRecorded(rollout, node, reconcile)
  return starting.length > 0 || reconcile.nodesInSlots(rollout.key).some(isInProgress)
}

/** A retry is no longer a candidate then, but the node's record still shows only the failure. */
function isBeingRecorded(rollout: Rollout, node: NodeView, reconcile: Reconcile): boolean {
  const claim = claimKey(rollout, node)
  return (
    reconcile.isFailed(node, rollout.key) &&
    reconcile.cluster.confirmed.has(claim) &&
    !reconcile.blockedClaims.has(claim)
  )
}

export interface CandidateReport {
  readonly add: (candidate: CheckedCandidate) => void
  readonly finish: () => void
}

/** @param again the candidates that already occupy a slot */
export function beginCandidateReport(
  rollout: Rollout,
  again: ReadonlySet<NodeView>,
  reconcile: Reconcile,
): CandidateReport {
  const claimed = reconcile
    .nodesInSlots(rollout.key)
    .filter((node) => isBeingRecorded(rollout, node, reconcile))
  const retried = new Set([...again, ...claimed])
  const report = createReporter(rollout, reconcile)
  // Keeping the blockers of thousands of nodes until the end would double a reconcile's time.
  if (retried.size === 0) return { add: report, finish: () => undefined }
  const checked: CheckedCandidate[] = []
  return {
    add: (candidate) => void checked.push(candidate),
    finish() {
      if (!areRetriesLiftingLimit(rollout, retried, checked, reconcile))
        return checked.forEach(report)
      reconcile.unblockPlan(rollout.key, 'MaxFailuresExceeded')
      checked.filter(hasOtherBlockerThanLimit).forEach(report)
    },
  }
}

const hasOtherBlockerThanLimit = ({ blockers }: CheckedCandidate): boolean =>
  blockers.some(({ reason }) => reason !== 'MaxFailuresExceeded')

function createReporter(rollout: Rollout, reconcile: Reconcile): CandidateReport['add'] {
  const reported = { undrained: 0, others: 0 }
  let canProgress = false
  return ({ node, blockers }) => {
    if (blockers.length === 0) return
    for (const { retryAt } of blockers) if (retryAt !== undefined) reconcile.wakeAtWall(retryAt)
    // A Plan counts as stalled when all reported nodes need manual action.
    const isFirstToProgress = !canProgress && !blockers.some(({ endedBy }) => endedBy === 'person')
    const kind = drainTimeoutOf(rollout, node) === undefined ? 'others' : 'undrained'
    if (++reported[kind] <= MAX_REPORTED || isFirstToProgress)
      reconcile.node(rollout.key, node.name, 'Pending', ...blockers)
    if (isFirstToProgress) canProgress = true
  }
}
