/** Upgrading: the upgrade Job is running, and the node is not at the target yet. */
import { operationOnNode } from '../../api/plan/operations.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import { type JobView, STALE_MS } from '../reconcile/cluster-state.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { isActive, jobRef, resultText } from '../reconcile/job.ts'
import { patchWork, withoutStart } from '../reconcile/node.ts'
import { unwatchedJob } from '../reconcile/orphan.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { triggersOf } from './claim.ts'
import { AFTER_DEADLINE_MS, withPodFailures } from './jobs/failing-pods.ts'
import { finalRefusal, refusalText } from './jobs/payload-result.ts'
import { unscheduledBlocker } from './jobs/unscheduled-pods.ts'
import { fail } from './outcomes.ts'
import { pendingRebootMs } from './reboot.ts'
import { hasTimeLeft, inPhase, type Stage, type StartedUpgrade } from './stage.ts'
import {
  deadlineOf,
  failIfLeftNotReady,
  failIfOverdue,
  hasHeartbeatSince,
  hasReachedTarget,
  kubeletIsAtTarget,
  staysNotReady,
} from './verification-rules.ts'

/** The node fails when its running Job is deleted this many times. */
const MAX_DELETIONS = 3

export const requireUpgraded: Stage<StartedUpgrade> = (started, reconcile) => {
  if (started.job !== undefined) reconcile.timers.keepRunning('jobSeen', started.key)
  if (started.work.provenAt !== undefined || hasReachedTarget(started)) return undefined
  return (
    startIfPaused(started, reconcile) ??
    failIfPayloadGaveUp(started, reconcile) ??
    suspendIfNodeWentSilent(started, reconcile) ??
    failIfOverdue(started, reconcile) ??
    failIfLeftNotReady(started, reconcile) ??
    followJob(started, reconcile)
  )
}

/** The leader that recorded the start exited before starting the Job. */
const startIfPaused: Stage<StartedUpgrade> = ({ node, job }, reconcile) => {
  if (job?.parallelism !== 0 || !isActive(job)) return undefined
  reconcile.step(node.name, [{ is: 'startJob', job: jobRef(job) }])
  return inPhase('Upgrading', blocker('Upgrading', 'starting the upgrade Job'))
}

const failIfPayloadGaveUp: Stage<StartedUpgrade> = (started, reconcile) => {
  const { node, work, pods } = started
  const refusal = finalRefusal(pods)
  if (refusal === undefined) return undefined
  // Only a live kubelet reports how a container ended. A silent node may still come back; its
  // deadlines run.
  if (node.ready !== 'True' && !staysNotReady(started, reconcile)) return undefined
  const { verb } = operationOnNode(started.rollout?.plan, work).words
  return fail(
    started,
    {
      reason: 'JobFailed',
      message: `cannot ${verb} node ${node.name}: ${refusalText(refusal)}`,
      cause: refusal.message,
      log: refusal.log,
      intact: false,
      isRolledBack: refusal.result === 'RolledBack',
    },
    reconcile,
  )
}

/** Otherwise the Job's next pod would install the bad release again on a machine under repair. */
const suspendIfNodeWentSilent: Stage<StartedUpgrade> = ({ node, work, job, pods }, reconcile) => {
  if (node.ready !== 'Unknown') return undefined
  if (job === undefined || !isActive(job)) return undefined
  const hasRun = pods.some((pod) => pod.ranContainer) || job.failedPods > 0
  if (!hasRun) return undefined
  // Drover's own payload may be rolling back on the silent node, and must finish to report that.
  if (pods.some(({ payloadImage }) => payloadImage !== undefined)) return undefined
  // A Job that runs again at the same version installs no new release, and only its success can
  // verify the node.
  if (!work.kubernetes || compareToTarget(work.from, work.target) === 0) return undefined
  reconcile.step(node.name, [{ is: 'suspendJob', job: jobRef(job) }])
  const message =
    'the node stopped reporting its status after the upgrade pod ran; suspending the upgrade Job'
  return inPhase('Verifying', blocker('Verifying', message))
}

function followJob(started: StartedUpgrade, reconcile: Reconcile): NodeReport {
  const { job } = started
  if (job === undefined)
    return awaitJobInWatch(started, reconcile) ?? handleDeletedJob(started, reconcile)
  if (job.ending !== undefined) return handleEndingJob(started, job.ending, reconcile)
  if (job.complete || job.suspend) return inPhase('Verifying', stoppedBlocker(started))
  limitToJobDeadline(started, reconcile)
  if (isActive(job))
    return inPhase('Upgrading', explainedByPods(runningBlocker(started), started, reconcile))
  // A failed Job fails its node at the next heartbeat. Until then, its pods say why.
  return inPhase('Verifying', explainedByPods(stoppedBlocker(started), started, reconcile))
}

const explainedByPods = (usual: Blocker, started: StartedUpgrade, reconcile: Reconcile): Blocker =>
  unscheduledBlocker(usual.reason, started, reconcile) ??
  withPodFailures(usual, { ...started, role: 'upgrade' }, reconcile)

function stoppedBlocker({ node, work }: StartedUpgrade): Blocker {
  const state =
    `the node runs ${node.kubeletVersion} with Ready=${node.ready}, ` +
    `and the target version is ${work.target}`
  return blocker('Verifying', `the upgrade Job is no longer running; ${state}`)
}

/** A Ready node that is not at the target fails with its Job, without any time for verification. */
function limitToJobDeadline(started: StartedUpgrade, { now }: Reconcile): void {
  const { node, failsAt = Number.POSITIVE_INFINITY } = started
  if (node.ready !== 'True' || kubeletIsAtTarget(started)) return
  const limit = now.mono + deadlineOf(started) + AFTER_DEADLINE_MS - now.wall
  if (limit > now.mono && limit < failsAt) started.failsAt = limit
}

function runningBlocker({ node, work, job, pods }: StartedUpgrade): Blocker {
  if (node.ready === 'Unknown')
    return blocker(
      'Upgrading',
      `the upgrade Job ${job?.name} has not finished, ` +
        `and node ${node.name} has stopped reporting its status`,
    )
  const waiting = pods.find((pod) => pod.waiting !== undefined)?.waiting
  const detail =
    waiting === undefined
      ? ''
      : `: ${waiting.reason}${waiting.message === '' ? '' : `, ${waiting.message}`}`
  const isStockJobOfSuc =
    work.adopted === true &&
    work.kubernetes &&
    job?.attempt === undefined &&
    pods.every(({ payloadImage }) => payloadImage === undefined)
  const exception = isStockJobOfSuc
    ? '; another controller started it, without automatic rollback'
    : ''
  return blocker('Upgrading', `the upgrade Job ${job?.name} is running${detail}${exception}`)
}

/**
 * The Job's result is decided, so its deadline no longer applies. A pod that does not end would
 * keep it unfinished indefinitely.
 */
function handleEndingJob(
  started: StartedUpgrade,
  result: NonNullable<JobView['ending']>,
  reconcile: Reconcile,
): NodeReport {
  const { node, work, job, key, failsAt = Number.POSITIVE_INFINITY } = started
  const silent = node.ready === 'Unknown'
  const why = silent
    ? `node ${node.name} has stopped reporting its status`
    : 'its pod is still terminating'
  const message = `the upgrade Job ${job?.name} ${resultText(result)}, but ${why}`
  const limit = Math.min(
    failsAt,
    reconcile.timers.keepAndGetStart('jobEnding', key).mono + reconcile.rules(work.plan).timeoutMs,
  )
  // After a successful Job the machine may stay down for a long time, for example to install
  // firmware. `failIfOverdue` limits that.
  if ((silent && result.complete) || hasTimeLeft(started, limit, reconcile))
    return inPhase('Upgrading', blocker('WaitingForPods', message))
  return fail(
    started,
    { reason: silent ? 'NodeLost' : 'JobFailed', message, intact: false },
    reconcile,
  )
}

/** Another leader has created the Job, and the Job watch may lag behind the node record. */
function awaitJobInWatch(
  { node, work, key, since }: StartedUpgrade,
  reconcile: Reconcile,
): NodeReport | undefined {
  if (reconcile.timers.peek('jobSeen', key) !== undefined || reconcile.now.mono - since >= STALE_MS)
    return undefined
  // A Job is created before the record names it, so a later read settles the question.
  const read = unwatchedJob(node, work, reconcile)
  if (read?.is === 'Ok' && read.value.state === 'Gone' && read.value.pods.length === 0)
    return undefined
  reconcile.wakeAt(since + STALE_MS)
  return inPhase(
    'Upgrading',
    blocker('Upgrading', "waiting for the upgrade Job to appear in the controller's cache"),
  )
}

/**
 * The running Job was deleted before the node reached the target. The node returns to Preflight,
 * until MAX_DELETIONS is reached.
 */
function handleDeletedJob(
  { rollout, node, work, job, pods, key }: StartedUpgrade,
  reconcile: Reconcile,
): NodeReport {
  if (pods.length > 0)
    return inPhase(
      'Upgrading',
      blocker(
        'WaitingForPods',
        `the upgrade Job was deleted; waiting for pod ${pods[0]?.name} to be deleted too`,
      ),
    )
  // A reboot that the script has scheduled outlives its Job.
  const rebootMs = pendingRebootMs({ node, work })
  if (!reconcile.timers.keepAndCheckElapsed('jobGone', key, rebootMs))
    return inPhase(
      'Verifying',
      blocker(
        'Verifying',
        'the upgrade Job was deleted; waiting in case the Job scheduled a reboot of the node',
      ),
    )
  if (
    node.ready !== 'True' ||
    !hasHeartbeatSince(
      node,
      reconcile,
      reconcile.timers.keepAndGetStart('jobGone', key).mono + rebootMs,
    )
  )
    return inPhase(
      'Verifying',
      blocker(
        'Verifying',
        'the upgrade Job was deleted; waiting for a new heartbeat from the node',
      ),
    )
  const deletions = (work.deletions ?? 0) + 1
  if (deletions >= MAX_DELETIONS) {
    const message = `the upgrade Job was deleted ${deletions} times before it could finish`
    return fail(
      { rollout, node, work, job },
      { reason: 'JobDeleted', message, intact: false },
      reconcile,
    )
  }
  const triggers = rollout === undefined ? {} : triggersOf(rollout, node)
  const next = {
    ...withoutStart(work),
    ...triggers,
    attempt: work.attempt + 1,
    deletions,
    claimedAt: formatTime(reconcile.now.wall),
  }
  reconcile.step(node.name, [patchWork(node, next)])
  return inPhase('Preflight')
}
