/** Upgrading: the apply Job runs, and the node has not proven itself yet. */
import { type Blocker, blocker } from '../../api/reasons.ts'
import { compareToTarget } from '../../api/version.ts'
import { formatTime } from '../../base/clock.ts'
import { isActive, jobRef, resultText } from '../reconcile/job.ts'
import { patchWork, withoutStart } from '../reconcile/node.ts'
import { unwatchedJob } from '../reconcile/orphan.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type JobView, STALE_MS } from '../reconcile/cluster-state.ts'
import { fail } from './endings.ts'
import { finalRefusal, refusalText } from './jobs/result.ts'
import { heartbeatSince, givenUp, proves } from './proof.ts'
import { pendingRebootMs } from './reboot.ts'
import { inPhase, hasTimeLeft, type Stage, type NodeProgress, type Started } from './stage.ts'
import { asksFor } from './cordon.ts'

/** A Job that is deleted so often under way fails its node. */
const MAX_DELETIONS = 3

export const upgrading: Stage<Started> = (started, reconcile) => {
  const { node, work, job, pods } = started
  if (job !== undefined) reconcile.timers.since('jobSeen', started.key)
  if (work.provenAt !== undefined || proves(started)) return undefined
  const active = job !== undefined && isActive(job)
  if (active && job.parallelism === 0) {
    // The leader that recorded the start ended before it started the Job.
    reconcile.step(node.name, [{ do: 'startJob', job: jobRef(job) }])
    return inPhase('Upgrading', blocker('Upgrading', 'the apply Job is being started'))
  }
  const refusal = finalRefusal(pods)
  // Only a live kubelet reports how a container ended. A node that is not Ready may still come
  // back; its deadlines run.
  if (refusal !== undefined && node.ready === 'True') {
    const message = `node ${node.name}: ${refusalText(refusal)}`
    return fail(
      started,
      { reason: 'JobFailed', message, log: refusal.log, intact: false },
      reconcile,
    )
  }
  const ran = pods.some((pod) => pod.ranContainer) || (job !== undefined && job.failedPods > 0)
  // Drover's own payload may be rolling back on the silent node, and has to end to say so.
  const ownPayload = pods.some(({ ownImage }) => ownImage === true)
  // A Job that runs again at the same version installs no new release, and only its success can
  // verify the node.
  const newRelease = work.kubernetes && compareToTarget(work.from, work.target) !== 0
  if (newRelease && node.ready === 'Unknown' && ran && !ownPayload && active) {
    // Otherwise its next pod would install the bad release again on a machine under repair.
    reconcile.step(node.name, [{ do: 'suspendJob', job: jobRef(job) }])
    return inPhase(
      'Verifying',
      blocker('Verifying', 'the node went silent after the apply pod ran; its Job is stopped'),
    )
  }
  const end = givenUp(started, reconcile)
  if (end !== undefined) return end
  if (job === undefined) return jobUnheard(started, reconcile) ?? jobDeleted(started, reconcile)
  if (job.ending !== undefined) return jobEnding(started, job.ending, reconcile)
  if (active) return inPhase('Upgrading', runs(started))
  const state = `node reports ${node.kubeletVersion}, Ready ${node.ready}, target ${work.target}`
  return inPhase('Verifying', blocker('Verifying', `the apply Job has ended; ${state}`))
}

function runs({ node, job, pods }: Started): Blocker {
  if (node.ready === 'Unknown')
    return blocker(
      'Upgrading',
      `the apply Job ${job?.name} has not ended, and node ${node.name} has stopped reporting`,
    )
  const waiting = pods.find((pod) => pod.waiting !== undefined)?.waiting
  const detail =
    waiting === undefined
      ? ''
      : `: ${waiting.reason}${waiting.message === '' ? '' : `, ${waiting.message}`}`
  return blocker('Upgrading', `the apply Job ${job?.name} runs${detail}`)
}

/**
 * The Job's result is decided, so its deadline no longer applies. A pod that does not end would
 * keep it unfinished indefinitely.
 */
function jobEnding(
  started: Started,
  result: NonNullable<JobView['ending']>,
  reconcile: Reconcile,
): NodeProgress {
  const { node, work, job, key, failsAt = Number.POSITIVE_INFINITY } = started
  const silent = node.ready === 'Unknown'
  const why = silent ? `node ${node.name} has stopped reporting` : 'its pod is still terminating'
  const message = `the apply Job ${job?.name} ${resultText(result)}, but ${why}`
  const limit = Math.min(
    failsAt,
    reconcile.timers.since('jobEnding', key).mono + reconcile.rules(work.plan).timeoutMs,
  )
  // After a successful Job the machine may stay away for long, for example to install firmware.
  // `givenUp` limits that.
  if ((silent && result.complete) || hasTimeLeft(started, limit, reconcile))
    return inPhase('Upgrading', blocker('WaitingForPods', message))
  return fail(
    started,
    { reason: silent ? 'NodeLost' : 'JobFailed', message, intact: false },
    reconcile,
  )
}

/** Another leader has made the Job, and the watch of Jobs may be later than the node's record. */
function jobUnheard(
  { node, work, key, since }: Started,
  reconcile: Reconcile,
): NodeProgress | undefined {
  if (reconcile.timers.peek('jobSeen', key) !== undefined || reconcile.now.mono - since >= STALE_MS)
    return undefined
  // A Job is created before the record names it, so a later read settles the question.
  const read = unwatchedJob(node, work, reconcile)
  if (read?.ok === true && read.value.state === 'Gone' && read.value.pods.length === 0)
    return undefined
  reconcile.wakeAt(since + STALE_MS)
  return inPhase(
    'Upgrading',
    blocker(
      'Upgrading',
      'the apply Job has not been seen yet; it may be newer than the watch of Jobs',
    ),
  )
}

/**
 * The Job was deleted under way, and the node is not proven: it goes back before the point of no
 * return, at most three times.
 */
function jobDeleted(
  { rollout, node, work, job, pods, key }: Started,
  reconcile: Reconcile,
): NodeProgress {
  if (pods.length > 0)
    return inPhase(
      'Upgrading',
      blocker('WaitingForPods', `the apply Job was deleted; pod ${pods[0]?.name} is still there`),
    )
  // A reboot that the script has scheduled outlives its Job.
  const rebootMs = pendingRebootMs({ node, work })
  if (!reconcile.timers.elapsed('jobGone', key, rebootMs))
    return inPhase(
      'Verifying',
      blocker(
        'Verifying',
        'the apply Job was deleted; waiting for a reboot that it may have scheduled',
      ),
    )
  if (
    node.ready !== 'True' ||
    !heartbeatSince(node, reconcile, reconcile.timers.since('jobGone', key).mono + rebootMs)
  )
    return inPhase(
      'Verifying',
      blocker('Verifying', 'the apply Job was deleted; waiting for a fresh heartbeat of the node'),
    )
  const deletions = (work.deletions ?? 0) + 1
  if (deletions >= MAX_DELETIONS) {
    const message = `the apply Job was deleted under way ${deletions} times`
    return fail(
      { rollout, node, work, job },
      { reason: 'JobDeleted', message, intact: false },
      reconcile,
    )
  }
  const asked = rollout === undefined ? {} : asksFor(rollout)
  const next = {
    ...withoutStart(work),
    ...asked,
    attempt: work.attempt + 1,
    deletions,
    claimedAt: formatTime(reconcile.now.wall),
  }
  reconcile.step(node.name, [patchWork(node, next)])
  return inPhase('Preflight')
}
