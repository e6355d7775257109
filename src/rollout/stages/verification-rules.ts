/** Decides when a node counts as upgraded, and when Drover stops waiting and fails it. */
import { operationOnNode } from '../../api/plan/operations.ts'
import { blocker, type FailureReason } from '../../api/reasons/reasons.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import type { Work } from '../../api/state/record.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { componentNotRecovered } from '../reconcile/control-plane.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { isActive } from '../reconcile/job.ts'
import { isServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type StaticPodProblem, staticPodProblem } from '../reconcile/static-pods.ts'
import { causeOfFailedJob } from './jobs/failing-pods.ts'
import { finalRefusal, refusalText, upgradedResultIn } from './jobs/payload-result.ts'
import { isUnschedulable } from './jobs/unscheduled-pods.ts'
import { fail, type Failure } from './outcomes.ts'
import {
  hasTimeLeft,
  HEARTBEAT_POLL_MS,
  inPhase,
  isRolledBackWork,
  type StartedUpgrade,
} from './stage.ts'

/**
 * Replaces the deadline of a deleted Job, and limits how long a machine may be unavailable after a
 * Job without a deadline.
 */
const FALLBACK_DEADLINE_MS = 3_600_000

/**
 * A new leader has not seen any heartbeat yet, so it watches a node for at least this long before
 * failing it.
 */
const NEW_LEADER_GRACE_MS = 120_000

/** A kubelet that sends heartbeats has posted its version within this time. */
const STATUS_LAG_MS = 30_000

/**
 * Returns whether the Job or the kubelet shows that the node is at the target. Readiness,
 * heartbeats and pods are checked later.
 */
export function hasReachedTarget({
  node,
  work,
  job,
}: Pick<StartedUpgrade, 'node' | 'work' | 'job'>): boolean {
  if (!hasBooted(node, work)) return false
  if (!work.kubernetes) return job?.complete === true
  if (compareToTarget(node.kubeletVersion, work.target) !== 0) return false
  return changedVersion(work) || work.adopted === true || job?.complete === true
}

/** Where the policy requires a reboot, the boot ID must have changed since the claim. */
function hasBooted(node: NodeView, work: Work): boolean {
  return work.bootID === undefined || (node.bootID !== '' && node.bootID !== work.bootID)
}

/**
 * A kubelet that reports a different version than at the claim has posted its status since, which
 * counts as a heartbeat.
 */
export function changedVersion(work: Work): boolean {
  return work.kubernetes && work.adopted !== true && compareToTarget(work.from, work.target) !== 0
}

/** Wall-clock time by which the Job must finish. Infinity for a Job without a deadline. */
export const deadlineOf = ({ work, job }: StartedUpgrade): number =>
  Date.parse(work.startedAt) +
  (job === undefined
    ? FALLBACK_DEADLINE_MS
    : (job.deadlineSeconds ?? Number.POSITIVE_INFINITY) * 1000)

/**
 * Fails a node that cannot be verified in time. Returns undefined while the node still has time.
 * The timers restart after a change of leader, but never run beyond startedAt + the Job's deadline
 * + an announced reboot + 2 × verify.timeout, or the new leader's NEW_LEADER_GRACE_MS.
 */
export function failIfOverdue(
  started: StartedUpgrade,
  reconcile: Reconcile,
): NodeReport | undefined {
  // These keep their timers running, whichever rule applies below.
  const waits = trackWaits(started, reconcile)
  const lost = lostBeforeStart(started, reconcile)
  const verdict =
    failedJob(started, reconcile) ??
    backAtOtherVersion(started, waits, reconcile) ??
    timedOut(started, waits, reconcile)
  if (verdict === undefined) return undefined
  return failWithCause(started, { ...verdict, intact: !mayHaveRun(started), lost }, reconcile)
}

interface Verdict {
  readonly reason: FailureReason
  readonly message: string
}

/** Monotonic times from which the timeout counts. */
interface Waits {
  readonly jobEndedSince: number | undefined
  readonly silentSince: number | undefined
}

const NEVER = Number.POSITIVE_INFINITY

export const kubeletIsAtTarget = ({ node, work }: StartedUpgrade): boolean =>
  work.kubernetes && compareToTarget(node.kubeletVersion, work.target) === 0

const hasActiveJob = ({ job }: StartedUpgrade): boolean => job !== undefined && isActive(job)

function mayHaveRun({ job, pods }: StartedUpgrade): boolean {
  if (pods.some((pod) => pod.ranContainer)) return true
  return job !== undefined && (job.failedPods > 0 || job.active > 0)
}

/**
 * A Job that does not upgrade Kubernetes may keep the machine down until its deadline, for example
 * to install firmware.
 */
const isDownForMaintenance = ({ node, work }: StartedUpgrade): boolean =>
  !work.kubernetes && work.restart !== true && node.ready !== 'True'

function trackWaits(started: StartedUpgrade, { timers }: Reconcile): Waits {
  const { node, key } = started
  if (isDownForMaintenance(started))
    return { jobEndedSince: undefined, silentSince: timers.keepAndGetStart('silent', key).mono }
  return {
    jobEndedSince: hasActiveJob(started) ? undefined : timers.keepAndGetStart('jobEnded', key).mono,
    // Ready Unknown: the API server has had no heartbeat for a while.
    silentSince: node.ready === 'Unknown' ? timers.keepAndGetStart('silent', key).mono : undefined,
  }
}

function failedJob(started: StartedUpgrade, reconcile: Reconcile): Verdict | undefined {
  const { node, work, job, key } = started
  if (job?.failed === undefined || kubeletIsAtTarget(started)) return undefined
  // The upgrade may have failed the Job by restarting the kubelet, so wait for a heartbeat from
  // after the Job's end.
  if (work.kubernetes) {
    if (node.ready !== 'True') return undefined
    const endedAt = reconcile.timers.keepAndGetStart('jobEnded', key).mono
    if (!hasHeartbeatSince(node, reconcile, endedAt)) return undefined
  }
  return {
    reason: 'JobFailed',
    message:
      `Job ${job.namespace}/${job.name} failed on Node ${node.name}: ` +
      `${job.failed.reason}: ${job.failed.message}`,
  }
}

/** The node is alive and no restart is pending, so waiting for the timeout would change nothing. */
function backAtOtherVersion(
  started: StartedUpgrade,
  { jobEndedSince }: Waits,
  reconcile: Reconcile,
): Verdict | undefined {
  const { node, work, key } = started
  if (!work.kubernetes || kubeletIsAtTarget(started)) return undefined
  if (node.ready !== 'True') return undefined
  const lagMs = versionLagMs(started, reconcile.rules(work.plan).minReadyMs)
  if (lagMs === undefined) return undefined
  if (!hasHeartbeatSince(node, reconcile, jobEndedSince ?? reconcile.now.mono)) return undefined
  if (!reconcile.timers.keepAndCheckElapsed('back', key, lagMs)) return undefined
  return {
    reason: 'VersionMismatch',
    message: `after the upgrade, the node runs ${node.kubeletVersion} instead of ${work.target}`,
  }
}

function timedOut(
  started: StartedUpgrade,
  waits: Waits,
  reconcile: Reconcile,
): Verdict | undefined {
  const { node, job } = started
  // A Ready node whose Job was deleted gets another Job.
  if (job === undefined && node.ready === 'True' && !kubeletIsAtTarget(started)) return undefined
  const problem = node.ready === 'True' ? controlPlaneProblem(started, reconcile) : undefined
  const limit = Math.min(
    limitWhileStranded(started, problem, reconcile),
    limitAfterJob(started, waits, reconcile),
    limitWhileSilent(started, waits, reconcile),
    overallLimit(started, reconcile),
  )
  if (hasTimeLeft(started, limit, reconcile)) return undefined
  return explainTimeout(started, problem, reconcile)
}

const timeoutOf = ({ work }: StartedUpgrade, reconcile: Reconcile): number =>
  reconcile.rules(work.plan).timeoutMs

const monotonicDeadlineOf = (started: StartedUpgrade, { now }: Reconcile): number =>
  now.mono + deadlineOf(started) - now.wall

const announcedRebootMs = ({ work }: StartedUpgrade): number => (work.reboot?.seconds ?? 0) * 1000

/** Without a controller manager or a scheduler, the Job never ends. */
function limitWhileStranded(
  started: StartedUpgrade,
  problem: StaticPodProblem | undefined,
  reconcile: Reconcile,
): number {
  if (problem?.state !== 'Down') return NEVER
  if (!kubeletIsAtTarget(started) || !changedVersion(started.work)) return NEVER
  if (started.pods.some(({ phase }) => phase === 'Running')) return NEVER
  return (
    reconcile.timers.keepAndGetStart('staticPodDown', started.key).mono +
    timeoutOf(started, reconcile)
  )
}

function limitAfterJob(
  started: StartedUpgrade,
  { jobEndedSince }: Waits,
  reconcile: Reconcile,
): number {
  if (jobEndedSince === undefined) return NEVER
  const awaitsReboot = started.work.reboot?.bootID === started.node.bootID
  const rebootMs = awaitsReboot ? announcedRebootMs(started) : 0
  return jobEndedSince + rebootMs + timeoutOf(started, reconcile)
}

function limitWhileSilent(
  started: StartedUpgrade,
  { silentSince }: Waits,
  reconcile: Reconcile,
): number {
  if (silentSince === undefined) return NEVER
  const { timeoutMs, verify } = reconcile.rules(started.work.plan)
  if (!isDownForMaintenance(started)) return silentSince + timeoutMs
  const deadline = monotonicDeadlineOf(started, reconcile)
  if (Number.isFinite(deadline)) return Math.max(silentSince + timeoutMs, deadline)
  // Without a deadline, only a policy limits the time of a Job that is still active.
  if (verify.timeoutMs !== undefined) return silentSince + timeoutMs
  if (hasActiveJob(started) && started.job?.ending === undefined) return NEVER
  return silentSince + Math.max(timeoutMs, FALLBACK_DEADLINE_MS)
}

/** Holds even if changes of leader keep restarting the timers. */
function overallLimit(started: StartedUpgrade, reconcile: Reconcile): number {
  const backBy = monotonicDeadlineOf(started, reconcile) + announcedRebootMs(started)
  return Math.max(backBy + 2 * timeoutOf(started, reconcile), started.since + NEW_LEADER_GRACE_MS)
}

function explainTimeout(
  started: StartedUpgrade,
  problem: StaticPodProblem | undefined,
  reconcile: Reconcile,
): Verdict {
  const { node, work } = started
  if (node.ready === 'Unknown') {
    const seconds = timeoutOf(started, reconcile) / 1000
    const silence = seconds % 60 === 0 ? `${seconds / 60} min` : `${seconds} s`
    const operation = operationOnNode(started.rollout?.plan, work).name
    return {
      reason: 'NodeLost',
      message: `node ${node.name} sent no heartbeat for ${silence} after the ${operation} started`,
    }
  }
  if (node.ready === 'False')
    return { reason: 'NodeNotReady', message: `node ${node.name} did not become Ready in time` }
  if (work.kubernetes && !kubeletIsAtTarget(started))
    return {
      reason: 'VersionMismatch',
      message:
        'the upgrade Job has finished, ' +
        `but node ${node.name} still reports ${node.kubeletVersion} instead of ${work.target}`,
    }
  if (!hasBooted(node, work))
    return {
      reason: 'NotRebooted',
      message:
        `node ${node.name} did not reboot during its upgrade, ` +
        'but the RolloutPolicy requires a reboot',
    }
  if (problem !== undefined)
    return {
      reason: 'ControlPlaneAway',
      message: `${isServer(node) ? 'server' : 'node'} ${node.name} runs ${node.kubeletVersion}, but ${problem.message}`,
    }
  return { reason: 'JobFailed', message: `timed out verifying the upgrade of node ${node.name}` }
}

/** A node that has just restarted is NotReady until its network plugin is up. */
const NOT_READY_GRACE_MS = 60_000

/** Call it only while the Job can no longer make the node Ready, because its timer measures that. */
export const staysNotReady = ({ node, key }: StartedUpgrade, { timers }: Reconcile): boolean =>
  node.ready === 'False' && timers.keepAndCheckElapsed('leftNotReady', key, NOT_READY_GRACE_MS)

/**
 * The Job of a node that is not Ready lasts until its deadline, because its next pod cannot be
 * scheduled. That wait is pointless if the payload has given up, or if a rollback waits for the node.
 */
export function failIfLeftNotReady(
  started: StartedUpgrade,
  reconcile: Reconcile,
): NodeReport | undefined {
  const { node, pods } = started
  const refusal = finalRefusal(pods)
  const isIdle = pods.every(
    (pod) => pod.phase === 'Succeeded' || pod.phase === 'Failed' || isUnschedulable(pod),
  )
  if (refusal === undefined && !(isIdle && isRolledBackWork(started))) return undefined
  if (!staysNotReady(started, reconcile)) return undefined
  const why = refusal === undefined ? 'its upgrade is being rolled back' : refusalText(refusal)
  return fail(
    started,
    {
      reason: 'NodeNotReady',
      message: `node ${node.name} is not Ready, and ${why}`,
      cause: refusal?.message,
      log: refusal?.log,
      intact: false,
    },
    reconcile,
  )
}

/**
 * How long a live node may still report its old version; undefined if a restart may be pending.
 * The payload reports `Upgraded` only after the restart, so then the upgrade has been undone, as by
 * a restore of the datastore.
 */
function versionLagMs({ job, pods }: StartedUpgrade, minReadyMs: number): number | undefined {
  if (job?.suspend === true && job.suspended) return minReadyMs
  const upgraded = pods.some(({ payloadResult }) => payloadResult?.result === 'Upgraded')
  return job?.complete === true && upgraded ? STATUS_LAG_MS : undefined
}

/**
 * Why the static pods of a Ready node are not back after its upgrade. A Plan that disrupts nothing
 * does not wait for them.
 */
export function controlPlaneProblem(
  { node, work, pods }: Pick<StartedUpgrade, 'node' | 'work' | 'pods'>,
  reconcile: Reconcile,
): StaticPodProblem | undefined {
  if (!work.disruptive) return undefined
  const stable = upgradedResultIn(pods)?.stable
  const message = componentNotRecovered(node, work.server, reconcile, stable?.pods)
  if (message !== undefined) return { state: 'Down', message }
  return staticPodProblem(node, work.staticPods, reconcile, stable?.running)
}

/**
 * Set when the node has been silent since the upgrade began, and no container has been seen to
 * start.
 */
function lostBeforeStart(
  { node, work, pods, key }: StartedUpgrade,
  reconcile: Reconcile,
): Failure['lost'] {
  if (node.ready === 'Unknown') reconcile.timers.keepRunning('lost', key)
  else if (reconcile.timers.peek('lost', key) === undefined) return undefined
  // An earlier Job of the attempt was deleted, and may have changed the machine.
  if (work.deletions !== undefined || pods.some((pod) => pod.ranContainer)) return undefined
  return { jobUID: work.jobUID, from: work.from }
}

/**
 * Returns whether a heartbeat certainly happened after that monotonic time. If not, requests the
 * node's Lease.
 */
export function hasHeartbeatSince(node: NodeView, reconcile: Reconcile, since: number): boolean {
  const after = reconcile.cluster.observed.heartbeats.get(node.name)?.after
  if (after !== undefined && after >= since) return true
  reconcile.ask('heartbeat', node.name, HEARTBEAT_POLL_MS)
  return false
}

/** Adds what the payload or the pods of a failed Job have reported. */
function failWithCause(
  started: StartedUpgrade,
  failure: Failure,
  reconcile: Reconcile,
): NodeReport {
  const { job, pods } = started
  const refusal = finalRefusal(pods)
  if (refusal !== undefined || failure.reason !== 'JobFailed' || job?.failed === undefined)
    return failWithLog(started, { ...failure, cause: refusal?.message }, reconcile)
  const found = causeOfFailedJob(job.failed, started, reconcile)
  if (found.is === 'Reading') return inPhase('Verifying', blocker('Verifying', found.message))
  return failWithLog(started, { ...failure, cause: found.cause }, reconcile)
}

/**
 * Fails the node with the end of its last pod's log. The log is read first, if the kubelet can
 * serve it.
 */
function failWithLog(started: StartedUpgrade, failure: Failure, reconcile: Reconcile): NodeReport {
  const { node, pods } = started
  const last = [...pods]
    .filter((pod) => pod.ranContainer)
    .sort((a, b) => b.createdAt - a.createdAt)[0]
  if (last === undefined || node.ready !== 'True') return fail(started, failure, reconcile)
  const log = reconcile.ask('log', last.uid, Number.POSITIVE_INFINITY, {
    namespace: last.namespace,
    pod: last.name,
  })
  if (log === undefined)
    return inPhase('Verifying', blocker('Verifying', `reading the log of pod ${last.name}`))
  if (log.is === 'Ok') return fail(started, { ...failure, log: log.value }, reconcile)
  const unread = log.refused === true ? `; cannot read the pod's log: ${log.error}` : ''
  return fail(started, { ...failure, message: `${failure.message}${unread}` }, reconcile)
}
