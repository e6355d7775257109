/**
 * Preflight: the stages between the claim and the drain. The node is released unchanged when the
 * Plan no longer wants it or a guard blocks it.
 */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { Work } from '../../api/state/record.ts'
import { isNewRetry } from '../../api/state/retry.ts'
import { formatTime } from '../../base/clock.ts'
import { prepareJobName } from '../../suc/names.ts'
import { KEEP_PLAN_GUARDS } from '../guards/all-guards.ts'
import {
  planOfPrepare,
  prepareEndsAtOnce,
  prepareNeverEnds,
  requireEarlierPlansDone,
} from '../guards/earlier-plans.ts'
import { requireNoEtcdReset } from '../guards/etcd-restore.ts'
import { missingSnapshot } from '../guards/etcd-snapshot.ts'
import { checkNode, checkPlan, everyBlocker } from '../guards/guard.ts'
import { requireNodeNotOnHold } from '../guards/node-eligibility.ts'
import { requireNotPaused, requireUsablePolicy } from '../guards/plan-eligibility.ts'
import { outrankedBy } from '../guards/queue.ts'
import { requireOneServerAtATime } from '../guards/quorum.ts'
import { requireEtcdUpgradePath, requireVersionAllowed } from '../guards/versions.ts'
import { requireEarlierWavesDone } from '../guards/waves.ts'
import { claimOf, patchWork, recordOf, slotName } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { retryOf } from '../reconcile/rollout.ts'
import { whyStallReleasesNodes } from '../workloads/stalls.ts'
import { hasPreflightJob, recordWork } from './claim.ts'
import { cordon } from './cordon.ts'
import { precheckDrain } from './drain/precheck.ts'
import { jobInputOf } from './jobs/apply-job.ts'
import { snapshotOf } from './jobs/payload-result.ts'
import { prepareJob } from './jobs/prepare-job.ts'
import { fail, releaseUnstarted } from './outcomes.ts'
import { addPayloadWarnings } from './payload-warnings.ts'
import { runPreflightJob } from './preflight-job.ts'
import { type ClaimedNode, hasJobOfClaim, inPhase, type Stage } from './stage.ts'
import { guardBlockers, releaseIfBlocked } from './starting.ts'

const DAY_MS = 24 * 3600 * 1000

/**
 * Releases the node if the Plan no longer wants it, or if another upgrade must go first.
 */
export const requireClaimWanted: Stage<ClaimedNode> = (visit, reconcile) => {
  const why = whyClaimIsUnwanted(visit, reconcile)
  return why === undefined ? undefined : releaseUnstarted(visit.node, visit.work, why, reconcile)
}

function whyClaimIsUnwanted(visit: ClaimedNode, reconcile: Reconcile): string | undefined {
  const { rollout, node, work } = visit
  if (work.planUID !== rollout.ref.uid) return 'the Plan was deleted and recreated'
  if (!rollout.selected.has(node.name)) return 'the Plan no longer selects the node'
  if (rollout.invalid !== undefined) return `the Plan is no longer valid: ${rollout.invalid}`
  if (rollout.hash !== '' && work.hash !== rollout.hash) return 'the Plan has changed'
  if (!rollout.plan.status.applying.includes(slotName(node)))
    return "the node is no longer listed in the Plan's status.applying"
  const stall = whyStallReleasesNodes(rollout, reconcile)
  if (stall !== undefined) return stall
  const outranked = outrankedBy(
    node,
    everyBlocker(
      [requireVersionAllowed, requireEarlierWavesDone, requireOneServerAtATime],
      rollout,
      node,
      reconcile,
    ),
    reconcile,
  )
  return (
    requireNodeNotOnHold(rollout, node, reconcile) ??
    outranked ??
    requireVersionStillAllowed(visit, reconcile) ??
    checkPlan(KEEP_PLAN_GUARDS, rollout, reconcile)[0]
  )?.message
}

/**
 * Blocks when the node was upgraded outside Drover, or its policy no longer allows the version
 * change. Draining it further would be pointless.
 */
function requireVersionStillAllowed(
  { rollout, node }: ClaimedNode,
  reconcile: Reconcile,
): Blocker | undefined {
  // The policy may be gone for a moment.
  if (requireUsablePolicy(rollout, reconcile) !== undefined) return undefined
  const found = checkNode([requireVersionAllowed, requireEtcdUpgradePath], rollout, node, reconcile)
  // A kubelet that restarts may report no version for a moment.
  return found?.reason === 'VersionUnknown' ? undefined : found
}

export const requireClaimNotPaused: Stage<ClaimedNode> = ({ rollout }, reconcile) => {
  const stop = requireNotPaused(rollout, reconcile)
  return stop === undefined ? undefined : inPhase('Preflight', stop)
}

const renewedAt = (work: Work): number =>
  Math.max(Date.parse(work.claimedAt), Date.parse(work.renewedAt ?? work.claimedAt))

export const isClaimStale = (work: Work, wall: number): boolean => wall - renewedAt(work) > DAY_MS

/**
 * Stops a claimed node after a restore. Without a reset of etcd to show it, a claim that no
 * controller had renewed for a day when this leader first saw it comes from a restored backup, or
 * from before a long outage.
 */
export const requireClaimNotRestored: Stage<ClaimedNode> = (
  { rollout, node, work, claimSeenAt },
  reconcile,
) => {
  const reset = requireNoEtcdReset(rollout, reconcile)
  if (reset !== undefined) return inPhase('Preflight', reset)
  const retried = isNewRetry(retryOf(rollout), work.retry)
  const renewed = renewedAt(work)
  if (isClaimStale(work, claimSeenAt.wall) && !retried) {
    const message =
      `the node was selected for upgrade at ${work.claimedAt}, over a day ago, ` +
      'which suggests an etcd restore or a long outage; to continue, ' +
      'set annotation drover.io/retry on the Plan to a new value'
    return inPhase('Preflight', blocker('RestoredState', message))
  }
  // A Plan without a deadline may prepare or drain for days, and the leader may change meanwhile.
  if (reconcile.now.wall - renewed < DAY_MS / 2) reconcile.wakeAtWall(renewed + DAY_MS / 2)
  else
    reconcile.step(node.name, [
      patchWork(node, { ...work, renewedAt: formatTime(reconcile.now.wall) }),
    ])
  return undefined
}

/** Runs the Plan's `prepare` container as a separate Job before the cordon. */
export const requirePrepared: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  if (
    rollout.plan.spec.prepare === undefined ||
    work.preparedAt !== undefined ||
    hasJobOfClaim(visit)
  )
    return undefined
  if (prepareNeverEnds(rollout, reconcile)) return undefined
  const preparedAt = formatTime(reconcile.now.wall)
  if (prepareEndsAtOnce(rollout, reconcile)) {
    visit.work = { ...work, preparedAt }
    return undefined
  }
  const progress = runPreflightJob(
    visit,
    {
      kind: 'prepare',
      name: prepareJobName(rollout.plan.metadata.name, node.name, work.hash),
      build: () => prepareJob({ ...jobInputOf(rollout, node, reconcile, work), attempt: work }),
      // A Plan that `prepare` waits for may have new nodes to upgrade.
      blocker:
        planOfPrepare(rollout, reconcile) === undefined
          ? undefined
          : requireEarlierPlansDone(rollout, reconcile),
    },
    reconcile,
  )
  if (progress.is === 'failed')
    return fail({ ...visit, job: progress.job }, progress.failure, reconcile)
  if (progress.is !== 'complete') return progress.report
  const snapshot = snapshotOf(progress.pods)
  visit.work = { ...work, preparedAt, ...(snapshot === undefined ? {} : { snapshot }) }
  addPayloadWarnings(visit, progress.pods, reconcile)
  return undefined
}

/**
 * A server may have been claimed without a recent etcd snapshot, because Drover was about to take
 * one. Fails it if that has not happened.
 */
export const requireSnapshotTaken: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  if (work.snapshotDue !== true) return undefined
  const since = reconcile.timers.keepAndGetStart('snapshotDue', claimOf(node, work)).mono
  const found =
    work.snapshot === undefined ? missingSnapshot(rollout, node, since, reconcile) : undefined
  if (found === undefined) {
    const { snapshotDue: _done, ...rest } = work
    visit.work = rest
    return undefined
  }
  if (!found.isFinal) {
    recordWork(visit, reconcile)
    return inPhase('Preflight', found.blocker)
  }
  const message = `Drover took no etcd snapshot, but one is required: ${found.blocker.message}`
  return fail(visit, { reason: 'PrepareFailed', message, intact: true }, reconcile)
}

/**
 * Cordons the node. Hooks and `prepare` may have taken hours, so the guards and an enforced drain
 * precheck run again first. The guards also run for a Plan that disrupts its nodes without a
 * cordon.
 */
export const requireCordoned: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node } = visit
  if (!rollout.disruptive || node.unschedulable) return undefined
  const blockers = guardBlockers(rollout, node, reconcile)
  if (
    hasPreflightJob(rollout) &&
    rollout.rules.drain.forecast === 'Enforce' &&
    recordOf(node).cordon === undefined
  ) {
    const precheck = precheckDrain(rollout, node, reconcile)
    if (precheck.is !== 'Possible') blockers.push(precheck.blocker)
  }
  if (blockers.length === 0) return rollout.cordons ? cordon(visit, reconcile) : undefined
  const released = releaseIfBlocked(visit, blockers, reconcile)
  if (released === undefined) recordWork(visit, reconcile)
  return released ?? inPhase('Preflight', ...blockers.slice(0, 1))
}

/**
 * Saves the result of `prepare` in the node record, because the prepare Job may be gone by the time
 * the drain ends or the upgrade fails.
 */
export const requireWorkRecorded: Stage<ClaimedNode> = (visit, reconcile) =>
  recordWork(visit, reconcile) ? inPhase('Preflight') : undefined
