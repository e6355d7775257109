/** Runs a Job for a claimed node before its cordon: the Plan's `prepare`, a check or a backup. */
import { LABEL_OUR_NODE } from '../../api/names.ts'
import type { SupervisionObstacle } from '../../api/policy/supervision.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { Job } from '../../kube/objects/types.ts'
import { safeName } from '../../suc/names.ts'
import { sharedJobName } from '../guards/node-eligibility.ts'
import type { JobView, PodView } from '../reconcile/cluster-state.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import { hasEnded, jobRef, livePod, resultText } from '../reconcile/job.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { hasPassed } from './ahead/result.ts'
import { obstacleIn, pullErrorIn } from './jobs/check-verdict.ts'
import { AFTER_DEADLINE_MS, causeOfFailedJob, withPodFailures } from './jobs/failing-pods.ts'
import { finalRefusal, refusalText } from './jobs/payload-result.ts'
import { unscheduledBlocker } from './jobs/unscheduled-pods.ts'
import type { Failure } from './outcomes.ts'
import { type ClaimedNode, inPhase, isOfAttempt } from './stage.ts'
import { guardBlockers, releaseIfBlocked } from './starting.ts'

export interface PreflightJob {
  readonly kind: 'prepare' | 'check' | 'backup'
  readonly name: string
  readonly build: () => Job | undefined
  /** What releases the node besides the guards. */
  readonly blocker?: Blocker | undefined
}

interface Run {
  readonly job: JobView
  readonly pods: readonly PodView[]
}

export type JobProgress =
  /** The Job does not exist yet or is ending, or the node was released. */
  | { readonly is: 'waiting'; readonly report: NodeReport }
  | (Run & { readonly is: 'running'; readonly report: NodeReport })
  | (Run & { readonly is: 'complete' })
  | (Run & { readonly is: 'failed'; readonly failure: Failure })

const waiting = (found: Blocker): JobProgress => ({
  is: 'waiting',
  report: inPhase('Preflight', found),
})

export function runPreflightJob(
  visit: ClaimedNode,
  wanted: PreflightJob,
  reconcile: Reconcile,
): JobProgress {
  const { rollout, node } = visit
  const { kind, name } = wanted
  const job = reconcile.jobNamed(rollout.ref.namespace, name)
  const pods = reconcile.podsOf(job?.uid ?? '')
  // A taint may keep the pod from starting.
  const blockers = pods.some(({ ranContainer }) => ranContainer)
    ? []
    : guardBlockers(rollout, node, reconcile)
  const released = releaseIfBlocked(visit, blockers.concat(wanted.blocker ?? []), reconcile)
  if (released !== undefined) return { is: 'waiting', report: released }
  if (job === undefined) return waiting(createJob(visit, wanted, reconcile))
  const owner = job.labels[LABEL_OUR_NODE]
  if (owner !== safeName(node.name)) return waiting(sharedJobName(node.name, owner ?? ''))
  if (isOfAttempt(job, visit) && !job.deleting)
    return progressOf(visit, kind, { job, pods }, reconcile)
  if (!job.deleting) reconcile.step(node.name, [{ is: 'deleteJob', job: jobRef(job) }])
  return waiting(
    blocker(
      'WaitingForPods',
      `waiting for ${kind} Job ${name} of an earlier attempt to be deleted`,
    ),
  )
}

/** The kubelet tries a pull four times in this time, so one hiccup of a registry is no obstacle. */
const PULL_ERRORS_MS = 90_000

/** For a Job of the payload: what keeps only the payload from running on its machine. */
export function obstacleOf(
  progress: JobProgress,
  { timers }: Reconcile,
): SupervisionObstacle | undefined {
  if (progress.is === 'waiting' || progress.is === 'complete') return undefined
  const { job, pods } = progress
  if (progress.is === 'failed') return obstacleIn(pods, (job.ending ?? job).failed !== undefined)
  const error = pullErrorIn(pods)
  if (error === undefined || !timers.keepAndCheckElapsed('pullErrors', job.uid, PULL_ERRORS_MS))
    return undefined
  return { reason: 'ImageUnavailable', message: `the node cannot pull Drover's image: ${error}` }
}

function createJob(
  { node }: ClaimedNode,
  { kind, name, build }: PreflightJob,
  reconcile: Reconcile,
): Blocker {
  const earlier = reconcile.cluster.pods.filter(({ labels }) => labels['job-name'] === name)
  const left = livePod(earlier, reconcile)
  if (left !== undefined)
    return blocker(
      'WaitingForPods',
      `waiting for pod ${left.name} of an earlier ${kind} Job to finish`,
    )
  const job = build()
  if (job !== undefined) reconcile.step(node.name, [{ is: 'createJob', job }])
  return blocker('Preparing', `creating the ${kind} Job`)
}

function progressOf(
  visit: ClaimedNode,
  kind: PreflightJob['kind'],
  run: Run,
  reconcile: Reconcile,
): JobProgress {
  const { job, pods } = run
  const failed = (message: string, cause?: string, log?: string): JobProgress => ({
    ...run,
    is: 'failed',
    failure: { reason: 'PrepareFailed', message, cause, log, intact: true },
  })
  const result = hasEnded(job) ? job : job.ending
  const left = livePod(pods, reconcile)
  // Before 1.31, Kubernetes reports the end of a Job while its pod is still terminating.
  if (
    result !== undefined &&
    left !== undefined &&
    (left.deleting || job.ending?.failed !== undefined)
  ) {
    const message =
      `the ${kind} Job ${job.name} ${resultText(result)}, ` +
      `but its pod ${left.name} is still terminating`
    return reconcile.timers.keepAndCheckElapsed(
      'prepareEnding',
      job.uid,
      visit.rollout.rules.timeoutMs,
    )
      ? failed(message)
      : waiting(blocker('WaitingForPods', message))
  }
  if (result?.complete === true) return { ...run, is: 'complete' }
  // The kubelet and the Job controller take about two more seconds to report the same.
  if (kind === 'check' && result === undefined && pods.some(hasPassed))
    return { ...run, is: 'complete' }
  const refusal = finalRefusal(pods)
  const subject = `Job ${job.namespace}/${job.name} failed`
  if (refusal !== undefined)
    return failed(`${subject}: ${refusalText(refusal)}`, refusal.message, refusal.log)
  if (result?.failed !== undefined) {
    const found = causeOfFailedJob(result.failed, { node: visit.node, pods }, reconcile)
    if (found.is === 'Reading') return waiting(blocker('Preparing', found.message))
    return failed(`${subject}: ${result.failed.reason}: ${result.failed.message}`, found.cause)
  }
  const report = inPhase('Preflight', runningBlocker(visit, kind, run, reconcile))
  return { ...run, is: 'running', report }
}

function runningBlocker(
  { rollout, node }: ClaimedNode,
  kind: PreflightJob['kind'],
  { job, pods }: Run,
  reconcile: Reconcile,
): Blocker {
  const waits = pods.find((pod) => pod.waiting !== undefined)?.waiting
  const detail = waits === undefined ? '' : `: ${waits.reason} ${waits.message}`
  const state =
    node.ready === 'Unknown'
      ? `has not finished, and node ${node.name} has stopped reporting its status`
      : 'is running'
  const running = blocker('Preparing', `the ${kind} Job ${job.name} ${state}${detail}`)
  // A backup runs on another node, and tolerates every taint.
  const placed = { rollout: kind === 'backup' ? undefined : rollout, node, pods }
  const found =
    unscheduledBlocker('Preparing', placed, reconcile) ??
    withPodFailures(running, { role: kind, rollout, node, pods }, reconcile)
  if (found === running || job.deadlineSeconds === undefined) return found
  return { ...found, failsAt: job.createdAt + job.deadlineSeconds * 1000 + AFTER_DEADLINE_MS }
}
