/**
 * Decides before the cordon whether an upgrade is supervised. The check Job pulls both images, and
 * runs the payload's checks and backup. If only the payload is unable to run, the node falls back
 * to the stock script.
 */
import type { SupervisionObstacle } from '../../api/policy/supervision.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import type { Supervision } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { checkJobName } from '../../suc/names.ts'
import type { PayloadImage, PodView } from '../reconcile/cluster-state.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { warnings } from '../reconcile/events.ts'
import { jobRef } from '../reconcile/job.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import {
  cannotSupervise,
  fallbackBan,
  knownObstacle,
  wantsSupervision,
} from '../supervision/obstacles.ts'
import { payloadImageOf } from '../supervision/payload-image.ts'
import { aheadResultOf } from './ahead/result.ts'
import { recordWork } from './claim.ts'
import { reconsiderSkippedDrain } from './draining.ts'
import { applyJob, jobInputOf, supervisorOf } from './jobs/apply-job.ts'
import { dryRunOf } from './jobs/dry-run.ts'
import { finalRefusal, snapshotOf } from './jobs/payload-result.ts'
import { checkJob } from './jobs/prepare-job.ts'
import type { SupervisedPodOptions } from './jobs/supervised-pod.ts'
import { fail } from './outcomes.ts'
import { addPayloadWarnings } from './payload-warnings.ts'
import { type JobProgress, obstacleOf, runPreflightJob } from './preflight-job.ts'
import { type ClaimedNode, hasJobOfClaim, inPhase, type Stage } from './stage.ts'

const MAX_MESSAGE = 400

export const requireSupervisionDecided: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  // Without its policy the mode is unknown, and the guards keep the upgrade from starting.
  if (rollout.rules.problem !== undefined || hasJobOfClaim(visit)) return undefined
  if (work.supervision !== undefined) {
    // The checks may have run ahead, which is too early for a drain that an edit has brought back.
    reconsiderSkippedDrain(visit, reconcile)
    const isDrainBack = visit.work.drainSkipped !== work.drainSkipped
    if (!isDrainBack && isStillValid(work.supervision, visit, reconcile)) return undefined
    const { supervision: _outdated, ...undecided } = visit.work
    visit.work = undecided
    recordWork(visit, reconcile)
    return inPhase('Preflight')
  }
  if (!wantsSupervision(rollout)) return undefined
  const obstacle = knownObstacle(rollout, node, reconcile)
  if (obstacle !== undefined) return fallBack(visit, obstacle, reconcile)
  const supervisor = supervisorOf(rollout, node, reconcile)
  return supervisor && checkMachine(visit, supervisor, reconcile)
}

/**
 * While the node was drained, the Plan, its policy or Drover's image may have changed, or the
 * release may have failed on another node.
 */
function isStillValid(
  supervision: Supervision,
  { rollout, node }: ClaimedNode,
  reconcile: Reconcile,
): boolean {
  if (!wantsSupervision(rollout)) return false
  // Earlier releases of Drover fall back after a failed backup.
  if (supervision.state === 'Unsupervised')
    return (
      supervision.reason !== 'SnapshotFailed' && fallbackBan(rollout, node, reconcile) === undefined
    )
  return (
    isSameCode(supervision.image, supervision.bundle, payloadImageOf(reconcile)) &&
    knownObstacle(rollout, node, reconcile) === undefined
  )
}

/** The commands may know only the image. Earlier releases record no bundle, and had another. */
function isSameCode(
  image: string,
  bundle: string | undefined,
  now: PayloadImage | undefined,
): boolean {
  if (image !== now?.image) return false
  return now.bundle === undefined || bundle === now.bundle.checksum
}

function checkMachine(
  visit: ClaimedNode,
  supervisor: SupervisedPodOptions,
  reconcile: Reconcile,
): NodeReport | undefined {
  const { rollout, node, work } = visit
  const input = { ...jobInputOf(rollout, node, reconcile, work), attempt: work, supervisor }
  const jobs = { upgrade: () => applyJob(input), check: () => checkJob(input) }
  const dryRuns = Object.entries(jobs).map(([kind, build]) =>
    dryRunOf(rollout, `/${kind}/${supervisor.image}`, build, reconcile),
  )
  const rejected = dryRuns.find((dryRun) => dryRun.is === 'rejected')
  if (rejected !== undefined) {
    const message = `the API server rejects the supervised pod: ${rejected.error}`
    return fallBack(visit, { reason: 'PodRejected', message }, reconcile)
  }
  const pending = dryRuns.find((dryRun) => dryRun.is === 'pending')
  if (pending !== undefined) {
    const message = `checking the supervised pod with a dry run${pending.error ? `: ${pending.error}` : ''}`
    return inPhase('Preflight', blocker('DryRunPending', message))
  }
  const name = checkJobName(rollout.plan.metadata.name, node.name, work.hash)
  if (reconcile.jobNamed(rollout.ref.namespace, name) === undefined) {
    const ahead = aheadResultOf(rollout, node, reconcile)
    if (ahead.is === 'Passed') return recordSupervised(visit, [ahead.pod], supervisor, reconcile)
    if (ahead.is === 'Running')
      return inPhase(
        'Preflight',
        blocker('Preparing', `pod ${ahead.pod.name} is checking the node`),
      )
  }
  const progress = runPreflightJob(visit, { kind: 'check', name, build: jobs.check }, reconcile)
  return handleCheck(visit, progress, supervisor, reconcile)
}

function handleCheck(
  visit: ClaimedNode,
  progress: JobProgress,
  supervisor: SupervisedPodOptions,
  reconcile: Reconcile,
): NodeReport | undefined {
  // Drover was updated while the Job ran, so the result says nothing about its new code.
  const isOutdated = ({ payloadImage, bundle }: PodView): boolean =>
    payloadImage !== undefined && !isSameCode(payloadImage, bundle, supervisor)
  const hasEnded = progress.is !== 'waiting' && progress.is !== 'running'
  if (hasEnded && progress.pods.some(isOutdated)) {
    reconcile.step(visit.node.name, [{ is: 'deleteJob', job: jobRef(progress.job) }])
    return inPhase(
      'Preflight',
      blocker('Preparing', "repeating the checks with Drover's new image"),
    )
  }
  const obstacle = obstacleOf(progress, reconcile)
  if (obstacle !== undefined) return fallBack(visit, obstacle, reconcile)
  if (!hasEnded) return progress.report
  const { job, pods } = progress
  if (progress.is === 'failed') {
    const evidence = finalRefusal(pods) === undefined ? {} : { supervision: 'Refused' as const }
    return fail({ ...visit, job }, { ...progress.failure, ...evidence }, reconcile)
  }
  return recordSupervised(visit, pods, supervisor, reconcile)
}

/** @param pods those that have run the checks */
function recordSupervised(
  visit: ClaimedNode,
  pods: readonly PodView[],
  { image, bundle }: SupervisedPodOptions,
  reconcile: Reconcile,
): undefined {
  const warning = pods.flatMap(({ payloadResult }) => payloadResult?.warning ?? []).at(-1)
  if (warning !== undefined)
    warnOnce(visit, warnings(visit.node, visit.rollout, 'PackageInstalled', warning), reconcile)
  const compared = pods.flatMap(({ payloadResult }) => payloadResult?.compared ?? []).at(-1)
  const at = formatTime(reconcile.now.wall)
  visit.work = {
    ...visit.work,
    supervision: { state: 'Supervised', at, image, bundle: bundle?.checksum, compared, warning },
    snapshot: snapshotOf(pods) ?? visit.work.snapshot,
  }
  addPayloadWarnings(visit, pods, reconcile)
  return undefined
}

function fallBack(
  visit: ClaimedNode,
  obstacle: SupervisionObstacle,
  reconcile: Reconcile,
): NodeReport | undefined {
  const { rollout, node, work } = visit
  const ban = fallbackBan(rollout, node, reconcile)
  if (ban !== undefined) {
    const message = cannotSupervise(node, obstacle, ban)
    return fail(visit, { reason: 'PrepareFailed', message, intact: true }, reconcile)
  }
  const message = obstacle.message.slice(0, MAX_MESSAGE)
  const at = formatTime(reconcile.now.wall)
  visit.work = { ...work, supervision: { state: 'Unsupervised', at, ...obstacle, message } }
  const text = `upgrading with the stock script, which cannot roll back: ${message}`
  warnOnce(visit, warnings(node, rollout, 'Unsupervised', text), reconcile)
  return undefined
}

function warnOnce(
  { node, work }: ClaimedNode,
  events: ReturnType<typeof warnings>,
  reconcile: Reconcile,
): void {
  if (reconcile.timers.keepAndCheckNew('warned', `supervision ${node.uid} ${work.claim}`))
    reconcile.step(`supervision ${node.name}`, events)
}
