/**
 * Verifying: the node is at the target, and has to stay Ready. The evidence is the node, not the
 * Job. Measured on real machines: the first pod of a good upgrade dies with containerd; a complete
 * Job can hide an old kubelet; a bad release leaves a silent node whose pod shows Running forever.
 */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { evaluateNodeEndGates } from '../guards/gates.ts'
import type { JobView, PodView } from '../reconcile/cluster-state.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { hasEnded, isActive, jobRef } from '../reconcile/job.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { hookBlockers, hookToken, requestHooks } from './hooks.ts'
import { withPodFailures } from './jobs/failing-pods.ts'
import { finalRefusal, hasPodSucceeded } from './jobs/payload-result.ts'
import { isUnschedulable, unscheduledBlocker } from './jobs/unscheduled-pods.ts'
import { observedByPayloadMs, watchReadiness } from './observed-time.ts'
import { fail, failUnavailable, releaseStillNotReady, requiredReadyMs } from './outcomes.ts'
import { probeDuringPayload, probeUpgradedNode } from './probing.ts'
import { pendingRebootMs } from './reboot.ts'
import { hasTimeLeft, inPhase, isRolledBackWork, type Stage, type StartedUpgrade } from './stage.ts'
import { pendingStandbyMs } from './standby.ts'
import {
  changedVersion,
  controlPlaneProblem,
  deadlineOf,
  failIfLeftNotReady,
  failIfOverdue,
  hasHeartbeatSince,
} from './verification-rules.ts'

const waiting = (message: string): NodeReport => inPhase('Verifying', blocker('Verifying', message))

/** A pod that is deleted before a container has started runs nothing. */
function mayRun(pod: PodView): boolean {
  if (pod.phase === 'Running') return !hasPodSucceeded(pod)
  return pod.phase === 'Pending' && (pod.ranContainer || !pod.deleting)
}

/**
 * The Job creates no further pod: one has succeeded (a terminating one may be replaced), or it is
 * being deleted and all its pods are known.
 */
const hasAllItsPods = (job: JobView, pods: readonly PodView[]): boolean =>
  pods.some((pod) => hasPodSucceeded(pod) && !pod.deleting) ||
  (job.deleting && pods.length >= Math.max(1, job.active + job.failedPods))

/** An unschedulable pod does not count once the kubelet shows that an earlier one did the work. */
const runningPods = ({ pods, work }: StartedUpgrade): readonly PodView[] =>
  pods.filter((pod) => mayRun(pod) && !(isUnschedulable(pod) && changedVersion(work)))

/**
 * The subject of the timers that a reboot starts again. A machine may boot so quickly that the node
 * is never seen NotReady.
 */
const bootOf = ({ node, work, key }: StartedUpgrade, reconcile: Reconcile): string =>
  reconcile.rules(work.plan).reboot === 'Off' ? key : `${key} ${node.bootID}`

export const requireVerified: Stage<StartedUpgrade> = (started, reconcile) => {
  if (started.work.provenAt !== undefined) return undefined
  const boot = bootOf(started, reconcile)
  watchReadiness(started, boot, reconcile)
  probeDuringPayload(started, reconcile)
  const away = awaitAvailability(started, reconcile) ?? awaitFirstHeartbeat(started, reconcile)
  if (away !== undefined) return away
  reconcile.timers.keepRunning('readyAtTarget', boot)
  const busy = awaitUpgradePod(started, reconcile)
  if (busy !== undefined) return busy
  // The next stage needs the result, which arrives during the wait below.
  probeUpgradedNode(started, reconcile)
  return awaitStability(started, reconcile) ?? windDownJob(started, reconcile)
}

const awaitAvailability: Stage<StartedUpgrade> = (started, reconcile) => {
  const { ready } = started.node
  if (ready !== 'True')
    return handleUnavailable(started, `the node is not Ready (Ready=${ready})`, reconcile)
  const problem = controlPlaneProblem(started, reconcile)
  if (problem === undefined) return undefined
  if (problem.state === 'MayBeReplaced') return waiting(problem.message)
  return handleUnavailable(started, problem.message, reconcile)
}

function handleUnavailable(started: StartedUpgrade, why: string, reconcile: Reconcile): NodeReport {
  const wasVerified = reconcile.timers.peek('waitsForEnd', started.key) !== undefined
  const overdue = wasVerified
    ? failIfUnavailableAgain(started, why, reconcile)
    : failIfOverdue(started, reconcile)
  return (
    overdue ??
    releaseIfStillNotReady(started, reconcile) ??
    failIfLeftNotReady(started, reconcile) ??
    waitingForRecovery(started, why, reconcile)
  )
}

const awaitFirstHeartbeat: Stage<StartedUpgrade> = (started, reconcile) => {
  if (changedVersion(started.work)) return undefined
  if (hasHeartbeatSince(started.node, reconcile, started.since)) return undefined
  return failIfOverdue(started, reconcile) ?? waiting('waiting for a new heartbeat from the node')
}

/** The time to stay Ready starts when the node is first seen upgraded with no pod running. */
const awaitUpgradePod: Stage<StartedUpgrade> = (started, reconcile) => {
  const running = runningPods(started)
  if (running.length === 0) return undefined
  // A later pod of the Job finds nothing to do, and does not restart the timer.
  if (reconcile.timers.peek('verified', bootOf(started, reconcile)) !== undefined) return undefined
  return (
    stopOverdueJob(started, reconcile) ??
    failIfOverdue(started, reconcile) ??
    waitingForPod(started, running, reconcile)
  )
}

const awaitStability: Stage<StartedUpgrade> = (started, reconcile) => {
  const { now, timers } = reconcile
  const boot = bootOf(started, reconcile)
  const stableMs = Math.max(requiredReadyMs(started, reconcile), pendingStandbyMs(started))
  const podsEndedAt = timers.keepAndGetStart('verified', boot).mono
  const observedMs =
    pendingRebootMs(started) > 0 ? 0 : observedByPayloadMs(started, boot, reconcile)
  const stableAt = podsEndedAt + stableMs - observedMs
  if (!timers.keepAndCheckElapsed('verified', boot, stableMs - observedMs)) {
    const retryAt = now.wall + stableAt - now.mono
    const usual = blocker('Verifying', stayReadyText(started, stableMs), { retryAt })
    return inPhase('Verifying', withPodObstacle(usual, started, reconcile))
  }
  // A machine that has just gone down still shows Ready.
  if (mayGoDown(started) && !hasHeartbeatSince(started.node, reconcile, stableAt))
    return waiting('waiting for a new heartbeat from the node')
  return undefined
}

const stayReadyText = (started: StartedUpgrade, stableMs: number): string =>
  `the node runs ${started.node.kubeletVersion} and must stay Ready for ${stableMs / 1000} s` +
  (pendingRebootMs(started) > 0 ? ', because the upgrade Job may have scheduled a reboot' : '') +
  (pendingStandbyMs(started) > 0 ? ', unless the payload reports that it will not roll back' : '')

function mayGoDown(started: StartedUpgrade): boolean {
  if (pendingRebootMs(started) > 0 || pendingStandbyMs(started) > 0) return true
  // Any script may end with a reboot.
  return !started.work.kubernetes && started.work.disruptive
}

/** The node is verified, but is not done while its Job could still run something on it. */
const windDownJob: Stage<StartedUpgrade> = (started, reconcile) => {
  const { job, pods } = started
  const running = runningPods(started)
  const isIdle = running.length === 0
  if (job === undefined || hasEnded(job))
    return isIdle ? undefined : awaitLastPod(started, reconcile)
  if (running.some((pod) => pod.phase === 'Running' && !pod.deleting))
    return stopOverdueJob(started, reconcile) ?? waitingForPod(started, running, reconcile)
  if (isIdle && hasAllItsPods(job, pods)) return undefined
  if (!job.suspend && !job.deleting) return stopNeedlessJob(started, job, reconcile)
  if (isIdle && job.suspended) return undefined
  return awaitLastPod(started, reconcile)
}

/** The Job's next pod would have nothing to do. A suspended Job would look like a failure. */
function stopNeedlessJob(
  { node, work }: StartedUpgrade,
  job: JobView,
  reconcile: Reconcile,
): NodeReport {
  reconcile.step(node.name, [
    changedVersion(work)
      ? { is: 'endJob', job: jobRef(job) }
      : { is: 'suspendJob', job: jobRef(job), unshield: true },
  ])
  return waiting('the node is upgraded; stopping the upgrade Job')
}

const awaitLastPod = (started: StartedUpgrade, reconcile: Reconcile): NodeReport =>
  failIfOverdue(started, reconcile) ??
  waiting('waiting for the last pod of the upgrade Job to finish')

/** Time for a network plugin to recover, also if its chart has to go back first. */
const RECOVERY_MS = 180_000

/** A failure would keep the slot, and with it the bad release on all nodes that come later. */
function releaseIfStillNotReady(
  { node, work, job, key }: StartedUpgrade,
  reconcile: Reconcile,
): NodeReport | undefined {
  if (work.wasNotReady !== true || node.ready !== 'False' || job?.complete !== true)
    return undefined
  if (!reconcile.timers.keepAndCheckElapsed('stillNotReady', key, RECOVERY_MS)) return undefined
  return releaseStillNotReady(node, work, reconcile)
}

function waitingForPod(
  started: StartedUpgrade,
  [pod]: readonly PodView[],
  reconcile: Reconcile,
): NodeReport {
  const state =
    pod?.cannotPull === true ? `cannot start: ${pod.waiting?.message}` : 'is still running'
  const usual = blocker('Verifying', `pod ${pod?.name} of the upgrade Job ${state}`)
  return inPhase('Verifying', unscheduledBlocker('Verifying', started, reconcile) ?? usual)
}

/** Says why the Job has no pod that could end the wait. */
function withPodObstacle(usual: Blocker, started: StartedUpgrade, reconcile: Reconcile): Blocker {
  const unscheduled = unscheduledBlocker('Verifying', started, reconcile)
  if (unscheduled !== undefined)
    return { ...unscheduled, message: `${usual.message}; ${unscheduled.message}` }
  if (started.pods.every(({ removal }) => removal === undefined)) return usual
  return withPodFailures(usual, { ...started, role: 'upgrade' }, reconcile)
}

/** If the payload has given up, it knows the cause. An operator can still repair the node. */
function waitingForRecovery(
  started: StartedUpgrade,
  unavailable: string,
  reconcile: Reconcile,
): NodeReport {
  const message = `the kubelet reports ${started.node.kubeletVersion}, but ${unavailable}`
  if (finalRefusal(started.pods) === undefined)
    return inPhase('Verifying', withPodObstacle(blocker('Verifying', message), started, reconcile))
  const job = { ...started, role: 'upgrade' } as const
  return inPhase('Verifying', withPodFailures(blocker('Verifying', message), job, reconcile))
}

/**
 * Waits until the policy's NodeEnd gates are met and its `after` hooks have acknowledged the node.
 */
export const requireEndGatesAndHooks: Stage<StartedUpgrade> = (started, reconcile) => {
  const { work } = started
  // The policy required neither at the claim. An edit applies from the next node on.
  if (work.provenAt !== undefined || work.gated !== true) return undefined
  const progress = requireNodeEndGates(started, reconcile) ?? requireAfterHooks(started, reconcile)
  if (progress !== undefined) reconcile.timers.keepRunning('waitsForEnd', started.key)
  return progress
}

function requireNodeEndGates(
  started: StartedUpgrade,
  reconcile: Reconcile,
): NodeReport | undefined {
  const { node, work } = started
  // The bad release may never meet them, and its node would keep the slot from the rollback.
  if (isRolledBackWork(started)) return undefined
  const { problem } = reconcile.rules(work.plan)
  // The policy can no longer be read, so it is unknown whether its gates are met.
  if (problem !== undefined) return inPhase('Verifying', problem)
  const { blockers, failed } = evaluateNodeEndGates(work.plan, node, work.jobUID, reconcile)
  const [first] = failed
  if (first !== undefined)
    return fail(started, { reason: 'GateFailed', message: first.message, intact: false }, reconcile)
  for (const { retryAt } of blockers) if (retryAt !== undefined) reconcile.wakeAtWall(retryAt)
  return blockers.length === 0 ? undefined : inPhase('Verifying', ...blockers)
}

function requireAfterHooks(
  { node, work }: StartedUpgrade,
  reconcile: Reconcile,
): NodeReport | undefined {
  const { after } = reconcile.rules(work.plan).hooks
  if (after.length === 0) return undefined
  const token = hookToken('after', work)
  const blockers = hookBlockers(after, node, token, reconcile)
  if (blockers.length === 0) return undefined
  requestHooks(node, token, reconcile)
  return inPhase('Verifying', ...blockers)
}

/**
 * The node was verified, but became unavailable while waiting for gates or hooks. The Job's
 * deadline no longer applies, so this wait has its own timeout.
 */
function failIfUnavailableAgain(
  started: StartedUpgrade,
  unavailable: string,
  reconcile: Reconcile,
): NodeReport | undefined {
  const { node, work } = started
  const { timeoutMs } = reconcile.rules(work.plan)
  const limit = reconcile.timers.keepAndGetStart('controlPlaneDown', started.key).mono + timeoutMs
  if (hasTimeLeft(started, limit, reconcile)) return undefined
  return failUnavailable(
    started,
    `node ${node.name} was upgraded, but then became unavailable for ${timeoutMs / 1000} s: ` +
      unavailable,
    reconcile,
  )
}

/**
 * Suspends a Job whose pod is still running after the deadline, although the node is at the target.
 */
function stopOverdueJob(started: StartedUpgrade, reconcile: Reconcile): NodeReport | undefined {
  const { node, job } = started
  const deadline = deadlineOf(started)
  if (!Number.isFinite(deadline)) return undefined
  if (reconcile.now.wall < deadline) reconcile.wakeAtWall(deadline)
  if (reconcile.now.wall < deadline || job === undefined || !isActive(job)) return undefined
  reconcile.step(node.name, [{ is: 'suspendJob', job: jobRef(job), unshield: true }])
  return waiting('the upgrade Job has exceeded its deadline and is being stopped')
}
