/**
 * Advances every node that occupies a slot of a Plan, or is in progress for it, by one stage. The
 * two lists below are the stages in order.
 */
import { blocker } from '../../api/reasons/reasons.ts'
import type { FailureRecord, Work } from '../../api/state/record.ts'
import { applyJobName } from '../../suc/names.ts'
import { requireDrainRetryDue } from '../guards/drain-timeouts.ts'
import { checkPlan } from '../guards/guard.ts'
import { requireReadableRecord } from '../guards/node-eligibility.ts'
import { requireCalendarOpen, requireWindowOpen } from '../guards/windows.ts'
import { type NodeView, STALE_MS } from '../reconcile/cluster-state.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { claimKey, claimOf, isLeftBySuc, recordOf, slotName, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isDone, type Rollout } from '../reconcile/rollout.ts'
import { adopt, adoptableJobOn, adoptKubectlCordon, adoptSucCordon } from './adopt.ts'
import { useBaselineFromAhead } from './ahead/baseline.ts'
import { recordClaim } from './claim.ts'
import { requireCrdsRead } from './crds-before.ts'
import { completeForeignJob, handleDeletedPlan } from './deleted-plan.ts'
import { keepSuspects } from './drain/give-up.ts'
import { skippedDrainText } from './drain/skip.ts'
import { reconsiderSkippedDrain, requireDrained } from './draining.ts'
import { handleFailedNode, shouldReleaseFailedNode } from './failed.ts'
import { requireBeforeHooks } from './hooks.ts'
import { requireMemberBackup } from './member-backup.ts'
import { finish, releaseUnstarted } from './outcomes.ts'
import { recordPackageWarning } from './payload-warnings.ts'
import {
  requireClaimNotPaused,
  requireClaimNotRestored,
  requireClaimWanted,
  requireCordoned,
  requirePrepared,
  requireSnapshotTaken,
  requireWorkRecorded,
} from './preflight.ts'
import { requireNetworkVerified, requireProbeBaseline, startBaselineProbe } from './probing.ts'
import { requireWorkloadsReturned } from './returning.ts'
import { requireSoaked } from './soaking.ts'
import { keepSpareDNS, requireSpareDNS } from './spare-dns.ts'
import {
  type ClaimedNode,
  heartbeatReadBlockers,
  inPhase,
  isStarted,
  type SlotResult,
  type Slots,
  type Stage,
  type StartedUpgrade,
} from './stage.ts'
import { guardBlockers, revertInterruptedStart, startUpgrade } from './starting.ts'
import { requireSupervisionDecided } from './supervising.ts'
import { requireUpgraded } from './upgrading.ts'
import { requireEndGatesAndHooks, requireVerified } from './verifying.ts'

/** Until its upgrade starts, a node can be released unchanged. */
const BEFORE_START: readonly Stage<ClaimedNode>[] = [
  requireClaimWanted,
  requireClaimNotPaused,
  requireClaimNotRestored,
  requireBeforeHooks,
  useBaselineFromAhead,
  startBaselineProbe,
  requirePrepared,
  requireSupervisionDecided,
  requireMemberBackup,
  requireSnapshotTaken,
  requireCrdsRead,
  requireProbeBaseline,
  reconsiderSkippedDrain,
  requireCordoned,
  requireWorkRecorded,
  requireDrained,
  keepSuspects,
  requireSpareDNS,
  startUpgrade,
]

/**
 * Once its upgrade has started, a node continues until it succeeds or fails, even if its Plan is
 * deleted.
 */
const AFTER_START: readonly Stage<StartedUpgrade>[] = [
  keepSpareDNS,
  keepSuspects,
  adoptKubectlCordon,
  revertInterruptedStart,
  adoptSucCordon,
  handleDeletedPlan,
  requireUpgraded,
  recordPackageWarning,
  requireVerified,
  requireNetworkVerified,
  requireEndGatesAndHooks,
  requireSoaked,
  requireWorkloadsReturned,
  finish,
]

/** How long a claim without a node record is kept: another leader may be writing the record. */
const UNRECORDED_CLAIM_MS = 15_000

export function advanceNodes(rollout: Rollout, reconcile: Reconcile): Slots {
  const kept = new Set<string>()
  const idle: Record<'again' | 'retry' | 'failed', NodeView[]> = {
    again: [],
    retry: [],
    failed: [],
  }
  // SUC's running Jobs count, whether or not SUC has written their nodes into `applying` yet.
  const adopted = (rollout.state.adopt ?? []).filter(
    (hostname) => adoptableJobOn(rollout, hostname, reconcile) !== undefined,
  )
  for (const hostname of new Set([...rollout.plan.status.applying, ...adopted])) {
    const node = reconcile.nodeAt(hostname)
    if (node === undefined) {
      reconcile.release(rollout.key, hostname)
      continue
    }
    const { slot, progress } = visitSlot(rollout, node, reconcile)
    if (progress !== undefined)
      reconcile.node(rollout.key, node.name, progress.phase, ...progress.blockers)
    if (slot === 'release') {
      reconcile.release(rollout.key, hostname)
      continue
    }
    kept.add(hostname)
    if (slot !== 'keep') idle[slot].push(node)
  }
  for (const node of reconcile.recorded) {
    const work = workOn(node, rollout.key)
    const hostname = slotName(node)
    if (work === undefined || kept.has(hostname)) continue
    const { phase, blockers } = advanceNode(rollout, node, work, reconcile)
    reconcile.node(rollout.key, node.name, phase, ...blockers)
    // Rancher and `prepare` read `applying`, so it must list every node whose upgrade has started.
    if (isStarted(work) && reconcile.slots(rollout.key).has(hostname)) kept.add(hostname)
  }
  return { kept: [...kept], ...idle }
}

/**
 * Handles a node in `applying`. It is there because it is in progress, has failed, is claimed but
 * has no record yet, or was left there by SUC.
 */
function visitSlot(rollout: Rollout, node: NodeView, reconcile: Reconcile): SlotResult {
  const unreadable = requireReadableRecord(rollout, node, reconcile)
  if (unreadable !== undefined) return { slot: 'keep', progress: inPhase('Pending', unreadable) }
  const { work, past: { [rollout.key]: past } = {} } = recordOf(node)
  if (work?.plan === rollout.key)
    return { slot: 'keep', progress: advanceNode(rollout, node, work, reconcile) }
  // The record belongs to another Plan that is in progress on the node. Adopting what SUC left has
  // to wait until that Plan is done.
  if (work !== undefined && past === undefined && isLeftBySuc(rollout, node))
    return {
      slot: 'keep',
      progress: inPhase(
        'Pending',
        blocker('NodeBusy', `node ${node.name} is being upgraded by Plan ${work.plan}`),
      ),
    }
  if (isDone(rollout, node)) return { slot: 'release' }
  if (past !== undefined) return visitFailure(rollout, node, past, reconcile)
  const selected = rollout.selected.has(node.name)
  if (
    work !== undefined ||
    (selected && requireDrainRetryDue(rollout, node, reconcile) !== undefined)
  )
    return { slot: 'release' }
  const claimed = selected ? recordConfirmedClaim(rollout, node, reconcile) : undefined
  if (claimed !== undefined) return claimed
  if (isLeftBySuc(rollout, node)) return adopt(rollout, node, reconcile)
  return {
    slot:
      selected &&
      !reconcile.timers.keepAndCheckElapsed(
        'unknownClaim',
        claimKey(rollout, node),
        UNRECORDED_CLAIM_MS,
      )
        ? 'keep'
        : 'release',
  }
}

function visitFailure(
  rollout: Rollout,
  node: NodeView,
  past: FailureRecord,
  reconcile: Reconcile,
): SlotResult {
  if (rollout.hash === '') return { slot: 'failed' }
  if (!rollout.selected.has(node.name)) return { slot: 'release' }
  const answer: SlotResult =
    past.hash === rollout.hash
      ? handleFailedNode(rollout, node, past, reconcile)
      : { slot: 'again' }
  if (answer.slot !== 'again' && answer.slot !== 'retry') return answer
  const claimed = recordConfirmedClaim(rollout, node, reconcile)
  if (claimed?.slot === 'keep') return claimed
  // Before an automatic retry, no operator has checked the machine, so it must not return to
  // service.
  if (answer.slot === 'again' && shouldReleaseFailedNode(rollout, node, reconcile))
    return { ...claimed, slot: 'release' }
  // Other nodes may go first, so the claim has to be confirmed again.
  reconcile.blockedClaims.add(claimKey(rollout, node))
  return { ...claimed, slot: answer.slot }
}

/**
 * Records the claim on the node, unless a guard blocks it by now. Returns undefined when the claim
 * is not confirmed.
 */
function recordConfirmedClaim(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): SlotResult | undefined {
  const claim = claimKey(rollout, node)
  if (!reconcile.cluster.confirmed.has(claim)) return undefined
  const blockers = [
    ...checkPlan([requireWindowOpen, requireCalendarOpen], rollout, reconcile),
    ...guardBlockers(rollout, node, reconcile),
  ]
  const answer: SlotResult =
    blockers.length > 0
      ? { slot: 'release', progress: inPhase('Pending', ...blockers) }
      : recordClaim(rollout, node, reconcile)
  // The response to the record's write may have been lost while the watch lags, so keep the slot
  // until the record could have appeared.
  if (
    answer.slot === 'keep' ||
    reconcile.timers.keepOwnerAndPeek('recordWritten', claim) === undefined
  )
    return answer
  return reconcile.timers.keepAndCheckElapsed('recordWritten', claim, STALE_MS + 1)
    ? answer
    : { ...answer, slot: 'keep' }
}

function advanceNode(
  rollout: Rollout,
  node: NodeView,
  work: Work,
  reconcile: Reconcile,
): NodeReport {
  const { phase, blockers } = isStarted(work)
    ? advanceAfterStart(rollout, node, work, reconcile)
    : advanceBeforeStart(rollout, node, work, reconcile)
  const note =
    work.drainSkipped === true ? `; the node is ${skippedDrainText(rollout, node, reconcile)}` : ''
  return inPhase(
    phase,
    ...blockers.map((found) => ({ ...found, message: `${found.message}${note}` })),
  )
}

function advanceBeforeStart(
  rollout: Rollout,
  node: NodeView,
  work: Work,
  reconcile: Reconcile,
): NodeReport {
  const job = reconcile.jobNamed(
    rollout.ref.namespace,
    applyJobName(rollout.plan.metadata.name, node.name, work.hash),
  )
  // The Job's deadline runs regardless of what the node is waiting for.
  if (job !== undefined) reconcile.timers.keepRunning('jobCreated', job.uid)
  const claimSeenAt = reconcile.timers.keepAndGetStart('claimed', claimOf(node, work))
  return runStages(BEFORE_START, { rollout, node, work, job, claimSeenAt }, reconcile)
}

function advanceAfterStart(
  rollout: Rollout | undefined,
  node: NodeView,
  work: StartedUpgrade['work'],
  reconcile: Reconcile,
): NodeReport {
  const key = `${node.uid} ${work.jobUID}`
  const job = reconcile.jobOn(node, work.jobUID) ?? completeForeignJob(node, work, reconcile)
  const visit: StartedUpgrade = {
    rollout,
    node,
    work,
    job,
    pods: reconcile.podsOf(work.jobUID),
    key,
    since: reconcile.timers.keepAndGetStart('started', key).mono,
  }
  const { phase, blockers } = runStages(AFTER_START, visit, reconcile)
  const limit =
    visit.failsAt === undefined
      ? {}
      : { failsAt: reconcile.now.wall + visit.failsAt - reconcile.now.mono }
  return inPhase(
    phase,
    ...(blockers.length === 0 ? [] : heartbeatReadBlockers(node, reconcile)),
    ...blockers.map((found) => ({ ...found, ...limit })),
  )
}

/** The last stage of each list always returns a report. */
function runStages<V>(stages: readonly Stage<V>[], visit: V, reconcile: Reconcile): NodeReport {
  for (const stage of stages) {
    const progress = stage(visit, reconcile)
    if (progress !== undefined) return progress
  }
  throw new Error('internal error: cannot determine the upgrade phase of the node')
}

/**
 * Advances a node whose Plan is deleted or cannot be read. An upgrade that has started continues
 * until it succeeds or fails.
 */
export function advanceOrphan(node: NodeView, work: Work, reconcile: Reconcile): void {
  if (!isStarted(work)) {
    releaseUnstarted(node, work, 'the Plan was deleted or cannot be read', reconcile)
    return
  }
  const { phase, blockers } = advanceAfterStart(undefined, node, work, reconcile)
  reconcile.node(work.plan, node.name, phase, ...blockers)
}
