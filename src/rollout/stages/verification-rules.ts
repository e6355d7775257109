/** Decides when a node counts as upgraded, and when Drover stops waiting and fails it. */
import { type FailureReason, blocker } from '../../api/reasons/reasons.ts'
import type { Work } from '../../api/state/record.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import { componentNotRecovered } from '../reconcile/control-plane.ts'
import { isActive } from '../reconcile/job.ts'
import { isServer } from '../reconcile/node.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type StaticPodProblem, staticPodProblem } from '../reconcile/static-pods.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { causeOfFailedJob } from './jobs/failing-pods.ts'
import { finalRefusal, refusalText, upgradedResultIn } from './jobs/payload-result.ts'
import { isUnschedulable } from './jobs/unscheduled-pods.ts'
import { fail, type Failure } from './outcomes.ts'
import {
  inPhase,
  HEARTBEAT_POLL_MS,
  hasTimeLeft,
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
  const { node, work, job, pods, key } = started
  const { now, timers } = reconcile
  const { timeoutMs: timeout, minReadyMs, verify } = reconcile.rules(work.plan)
  const ran =
    pods.some((pod) => pod.ranContainer) ||
    (job !== undefined && (job.failedPods > 0 || job.active > 0))
  const atTarget = work.kubernetes && compareToTarget(node.kubeletVersion, work.target) === 0
  const ended = job === undefined || !isActive(job)
  const deadline = now.mono + deadlineOf(started) - now.wall
  // A Job that does not upgrade Kubernetes may keep the machine down until its deadline, for
  // example to install firmware.
  const isDown = !work.kubernetes && work.restart !== true && node.ready !== 'True'
  const endedSince = ended && !isDown ? timers.since('jobEnded', key).mono : undefined
  // Ready Unknown: the API server has had no heartbeat for a while.
  const silentSince =
    isDown || node.ready === 'Unknown' ? timers.since('silent', key).mono : undefined
  const lost = lostBeforeStart(started, reconcile)
  const failWith = (reason: FailureReason, message: string) =>
    failWithCause(started, { reason, message, intact: !ran, lost }, reconcile)
  if (job?.failed !== undefined && !atTarget) {
    const text =
      `Job ${job.namespace}/${job.name} failed on Node ${node.name}: ` +
      `${job.failed.reason}: ${job.failed.message}`
    if (!work.kubernetes) return failWith('JobFailed', text)
    // The upgrade may have failed the Job by restarting the kubelet, so wait for a heartbeat from
    // after the Job's end.
    if (
      node.ready === 'True' &&
      hasHeartbeatSince(node, reconcile, timers.since('jobEnded', key).mono)
    )
      return failWith('JobFailed', text)
  }
  if (job === undefined && node.ready === 'True' && !atTarget) return undefined
  const lagMs = versionLagMs(started, minReadyMs)
  if (
    lagMs !== undefined &&
    !atTarget &&
    node.ready === 'True' &&
    work.kubernetes &&
    hasHeartbeatSince(node, reconcile, endedSince ?? now.mono) &&
    timers.elapsed('back', key, lagMs)
  )
    return failWith(
      'VersionMismatch',
      `after the upgrade, the node runs ${node.kubeletVersion} instead of ${work.target}`,
    )
  const rebootMs = (work.reboot?.seconds ?? 0) * 1000
  const silenceEnds = (since: number): number => {
    if (!isDown) return since + timeout
    if (Number.isFinite(deadline)) return Math.max(since + timeout, deadline)
    // Without a deadline, only a policy limits the time of a Job that is still active.
    if (verify.timeoutMs !== undefined) return since + timeout
    return ended || job.ending !== undefined
      ? since + Math.max(timeout, FALLBACK_DEADLINE_MS)
      : Number.POSITIVE_INFINITY
  }
  const problem = node.ready === 'True' ? controlPlaneProblem(started, reconcile) : undefined
  // Without a controller manager or a scheduler, the Job never ends.
  const isStranded =
    atTarget && problem?.state === 'Down' && !pods.some(({ phase }) => phase === 'Running')
  const limit = Math.min(
    ...(isStranded && changedVersion(work)
      ? [timers.since('staticPodDown', key).mono + timeout]
      : []),
    ...(endedSince === undefined
      ? []
      : [endedSince + (work.reboot?.bootID === node.bootID ? rebootMs : 0) + timeout]),
    ...(silentSince === undefined ? [] : [silenceEnds(silentSince)]),
    Math.max(deadline + rebootMs + 2 * timeout, started.since + NEW_LEADER_GRACE_MS),
  )
  if (hasTimeLeft(started, limit, reconcile)) return undefined
  if (node.ready === 'Unknown')
    return failWith(
      'NodeLost',
      `node ${node.name} sent no heartbeat for ${timeout / 1000} s after the ${work.restart === true ? 'restart' : 'upgrade'} started`,
    )
  if (node.ready === 'False')
    return failWith('NodeNotReady', `node ${node.name} did not become Ready in time`)
  if (work.kubernetes && !atTarget)
    return failWith(
      'VersionMismatch',
      'the upgrade Job has finished, ' +
        `but node ${node.name} still reports ${node.kubeletVersion} instead of ${work.target}`,
    )
  if (!hasBooted(node, work))
    return failWith(
      'NotRebooted',
      `node ${node.name} did not reboot during its upgrade, ` +
        'but the RolloutPolicy requires a reboot',
    )
  if (problem !== undefined)
    return failWith(
      'ControlPlaneAway',
      `${isServer(node) ? 'server' : 'node'} ${node.name} runs ${node.kubeletVersion}, but ${problem.message}`,
    )
  return failWith('JobFailed', `timed out verifying the upgrade of node ${node.name}`)
}

/** A node that has just restarted is NotReady until its network plugin is up. */
const NOT_READY_GRACE_MS = 60_000

/** Call it only while the Job can no longer make the node Ready, because its timer measures that. */
export const staysNotReady = ({ node, key }: StartedUpgrade, { timers }: Reconcile): boolean =>
  node.ready === 'False' && timers.elapsed('leftNotReady', key, NOT_READY_GRACE_MS)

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
  const verifiedOnMachine = upgradedResultIn(pods)?.stable?.pods
  const message = componentNotRecovered(node, work.server, reconcile, verifiedOnMachine)
  if (message !== undefined) return { state: 'Down', message }
  return staticPodProblem(node, work.staticPods, reconcile)
}

/**
 * Set when the node has been silent since the upgrade began, and no container has been seen to
 * start.
 */
function lostBeforeStart(
  { node, work, pods, key }: StartedUpgrade,
  reconcile: Reconcile,
): Failure['lost'] {
  if (node.ready === 'Unknown') reconcile.timers.since('lost', key)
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
  if (found.state === 'Reading') return inPhase('Verifying', blocker('Verifying', found.message))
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
  if (log.ok) return fail(started, { ...failure, log: log.value }, reconcile)
  const unread = log.refused === true ? `; cannot read the pod's log: ${log.error}` : ''
  return fail(started, { ...failure, message: `${failure.message}${unread}` }, reconcile)
}
