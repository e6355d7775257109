/**
 * Handles an upgrade whose Plan was deleted and whose Job is not in the watch, because it was
 * deleted too or is in another namespace. The node stays in progress until no pod can run and the
 * machine has had time to restart. Then it is verified as usual, released, or failed.
 */
import { blocker } from '../../api/reasons/reasons.ts'
import type { Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import type { JobView, NodeView } from '../reconcile/cluster-state.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { nodeEvent } from '../reconcile/events.ts'
import { livePod } from '../reconcile/job.ts'
import { isServer, patchWork, recordOf, withoutWork } from '../reconcile/node.ts'
import { isForeign, unwatchedJob } from '../reconcile/orphan.ts'
import type { UnwatchedJob } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { uncordonIf } from './cordon.ts'
import { failUnavailable, requiredReadyMs } from './outcomes.ts'
import { hasTimeLeft, inPhase, type Stage, type StartedUpgrade } from './stage.ts'
import { controlPlaneProblem, hasHeartbeatSince, hasReachedTarget } from './verification-rules.ts'

/**
 * Long enough for a restart requested by the last pod to become visible, and for a Job to create
 * its next pod.
 */
const QUIET_MS = 120_000

/**
 * The Job controller's delay after a failed pod doubles from 10 seconds up to 10 minutes (source:
 * kube job controller).
 */
const backoffMs = (pods: number): number =>
  pods === 0 ? 0 : Math.min(10_000 * 2 ** (pods - 1), 600_000)

const waiting = (message: string): NodeReport =>
  inPhase('Verifying', blocker('Verifying', `the Plan was deleted; ${message}`))

export const handleDeletedPlan: Stage<StartedUpgrade> = (started, reconcile) => {
  const { rollout, node, work, job } = started
  if (job !== undefined || work.provenAt !== undefined || rollout?.ref.uid === work.planUID)
    return undefined
  const read = unwatchedJob(node, work, reconcile)
  if (read === undefined) return waiting("looking up the node's upgrade Job")
  if (read.is === 'Failed') return waiting(`cannot read the node's upgrade Job: ${read.error}`)
  // The watch lags, and will show the Job.
  if (read.value.state === 'Exists') return undefined
  const pod = livePod(read.value.pods, reconcile)
  if (pod === undefined) return settle(started, read.value, reconcile)
  if (work.idle !== undefined) recordIdle(started, undefined, reconcile)
  return inPhase(
    'Upgrading',
    blocker(
      'WaitingForPods',
      `the Plan was deleted; waiting for pod ${pod.namespace}/${pod.name} to finish`,
    ),
  )
}

/**
 * Waits after the last pod has ended. The start of the wait is in the node record, so a new leader
 * continues it.
 */
function settle(
  started: StartedUpgrade,
  { state, pods }: UnwatchedJob,
  reconcile: Reconcile,
): NodeReport | undefined {
  const { node, work, key } = started
  const { now } = reconcile
  const { timeoutMs, minReadyMs } = reconcile.rules(work.plan)
  const upgraded = hasReachedTarget(started)
  const problem = node.ready === 'True' ? controlPlaneProblem(started, reconcile) : undefined
  if (problem?.state === 'MayBeReplaced') return waiting(problem.message)
  const unavailable =
    node.ready === 'True'
      ? problem?.message
      : `node ${node.name} is not Ready (Ready=${node.ready})`
  const quietMs = Math.max(
    state === 'Gone' ? 0 : QUIET_MS + backoffMs(pods.length),
    upgraded ? 0 : restartMs(started, reconcile),
  )
  if (quietMs === 0 && upgraded && unavailable === undefined) return undefined
  if (work.idle === undefined || work.idle.pods < pods.length) {
    recordIdle(started, { since: formatTime(now.wall), pods: pods.length }, reconcile)
    return waiting("the node's upgrade Job has no running pods")
  }
  // The controller that wrote the time may have had a clock that is ahead.
  const since = Math.min(
    now.mono + Date.parse(work.idle.since) - now.wall,
    reconcile.timers.keepAndGetStart('idle', `${key} ${work.idle.since}`).mono,
  )
  const quietUntil = since + quietMs
  if (unavailable !== undefined) {
    if (hasTimeLeft(started, quietUntil + timeoutMs, reconcile)) return waiting(unavailable)
    return failUnavailable(
      started,
      `the Plan was deleted during the upgrade, and ${unavailable}`,
      reconcile,
    )
  }
  const isStable = reconcile.timers.keepAndCheckElapsed('healthy', key, minReadyMs)
  if (now.mono < quietUntil) {
    reconcile.wakeAt(quietUntil)
    return waiting(`monitoring the node for ${quietMs / 1000} s after the last upgrade pod ended`)
  }
  if (!hasHeartbeatSince(node, reconcile, quietUntil))
    return waiting('waiting for a new heartbeat from the node')
  if (!isStable) return waiting(`the node must stay Ready for ${minReadyMs / 1000} s`)
  return upgraded ? undefined : release(started, reconcile)
}

/**
 * The pod may have been killed just after it requested a restart, and the Node reads Ready for a
 * while after one.
 */
function restartMs(started: StartedUpgrade, reconcile: Reconcile): number {
  const { node, work } = started
  const mayRestart = (work.disruptive && isServer(node)) || work.bootID === node.bootID
  return Math.max(mayRestart ? QUIET_MS : 0, requiredReadyMs(started, reconcile))
}

function recordIdle(
  { node, work }: StartedUpgrade,
  idle: Work['idle'],
  reconcile: Reconcile,
): void {
  reconcile.step(node.name, [patchWork(node, { ...work, idle })])
}

/**
 * The node is healthy, but nothing shows that the Job succeeded, so it does not get the Plan's
 * label.
 */
function release({ node, work }: StartedUpgrade, reconcile: Reconcile): NodeReport {
  const record = recordOf(node)
  const message =
    `stopped tracking the upgrade of the node, which runs ${node.kubeletVersion}: ` +
    'the Plan was deleted, and the result of the upgrade Job is unknown'
  reconcile.step(node.name, [
    // A cordon from an earlier failure is removed with that failure.
    uncordonIf(record.past?.[work.plan] === undefined, node, withoutWork(record)),
    nodeEvent(node, work.plan, 'Normal', 'BackedOut', message),
  ])
  return inPhase('Pending')
}

/**
 * Drover may not read the Jobs of another namespace, but a pod that has succeeded shows that its
 * Job is complete.
 */
export function completeForeignJob(
  node: NodeView,
  work: StartedUpgrade['work'],
  reconcile: Reconcile,
): JobView | undefined {
  const read =
    work.provenAt === undefined && isForeign(work, reconcile)
      ? unwatchedJob(node, work, reconcile)
      : undefined
  const pods = read?.is === 'Ok' ? read.value.pods : []
  const pod = pods.find(({ phase, deleting }) => phase === 'Succeeded' && !deleting)
  if (pod === undefined || livePod(pods, reconcile) !== undefined) return undefined
  return {
    name: pod.labels['job-name'] ?? '',
    namespace: pod.namespace,
    uid: work.jobUID,
    resourceVersion: '',
    labels: pod.labels,
    attempt: undefined,
    parallelism: 1,
    suspend: false,
    suspended: false,
    createdAt: pod.createdAt,
    active: 0,
    failedPods: pods.length - 1,
    complete: true,
    failed: undefined,
    ttlSeconds: undefined,
    deadlineSeconds: undefined,
    deleting: false,
  }
}
