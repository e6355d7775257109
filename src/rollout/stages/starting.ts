/**
 * The point of no return. The upgrade Job is created paused, all guards run once more, the start is
 * recorded on the node, and then the Job runs.
 */
import { LABEL_NODE } from '../../api/names.ts'
import { blocker, type Blocker, hasCause } from '../../api/reasons/reasons.ts'
import type { Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { plural } from '../../base/text.ts'
import { applyJobName } from '../../suc/names.ts'
import { NODE_GUARDS, START_PLAN_GUARDS } from '../guards/all-guards.ts'
import { checkNode, checkPlan } from '../guards/guard.ts'
import { jobNameConflict } from '../guards/node-eligibility.ts'
import { reasonToRelease } from '../guards/queue.ts'
import { requireEtcdQuorumByHeartbeats } from '../guards/quorum.ts'
import { type JobView, type NodeView, STALE_MS } from '../reconcile/cluster-state.ts'
import { serverBeforeUpgrade } from '../reconcile/control-plane.ts'
import type { Action, NodeReport } from '../reconcile/decision.ts'
import { nodeEvent, planWarning } from '../reconcile/events.ts'
import { isActive, jobRef } from '../reconcile/job.ts'
import { isServer, patchWork, withoutStart } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { staticPodsBeforeUpgrade } from '../reconcile/static-pods.ts'
import { withoutKubectlCordon } from './cordon.ts'
import { applyJob, jobInputOf, supervisorOf } from './jobs/apply-job.ts'
import { releaseUnstarted } from './outcomes.ts'
import { expectedReboot } from './reboot.ts'
import {
  type ClaimedNode,
  hasJobOfClaim,
  hasOwnJob,
  inPhase,
  type Stage,
  type StartedUpgrade,
} from './stage.ts'

/** Longest time between creating the upgrade Job and starting it. */
const PAUSED_MAX_MS = 60_000

/**
 * Always returns a report: from the next reconcile on, the node record shows that the upgrade has
 * started.
 */
export const startUpgrade: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, job } = visit
  const refused = [reconcile.cluster.observed.rechecks.get(node.name) ?? []].flat()
  if (job === undefined) return createUpgradeJob(visit, refused, reconcile)
  const inTheWay = jobOfOtherNode(visit, job, reconcile) ?? removeEarlierJob(visit, job, reconcile)
  if (inTheWay !== undefined) return inPhase('Preflight', inTheWay)

  const blockers = startBlockers(rollout, node, reconcile)
  // The deadline of a paused Job runs too, so a Job that has waited is recreated.
  if (blockers.length > 0 || pausedMs(job, reconcile) > PAUSED_MAX_MS) {
    reconcile.step(node.name, [
      { is: 'deleteJob', job: jobRef(job), resourceVersion: job.resourceVersion },
    ])
    return inPhase('Preflight', ...blockers)
  }

  reconcile.step(node.name, [
    { is: 'recheck', plan: rollout.key, node: node.name, job: jobRef(job), quorum: isServer(node) },
    patchWork(node, startedWork(visit, job, reconcile)),
    { is: 'startJob', job: jobRef(job) },
    ...quorumWarnings(visit, reconcile),
    nodeEvent(node, rollout.key, 'Normal', 'UpgradeStarted', startText(visit, job)),
  ])
  return inPhase('Preflight', ...refused)
}

const pausedMs = (job: JobView, { now, timers }: Reconcile): number =>
  now.mono - timers.keepAndGetStart('jobCreated', job.uid).mono

function jobOfOtherNode(
  { rollout, node }: ClaimedNode,
  job: JobView,
  reconcile: Reconcile,
): Blocker | undefined {
  const owner = job.labels[LABEL_NODE]
  if (owner === node.name) return undefined
  if (owner !== undefined && reconcile.nodeNamed(owner) !== undefined)
    return jobNameConflict(node, job, owner, rollout.key, reconcile)
  const message =
    `cannot create the upgrade Job: Job ${job.namespace}/${job.name} already exists for node ` +
    `${owner ?? '(none)'}; delete it to continue`
  return blocker('JobNameConflict', message, { blockedBy: `Job/${job.namespace}/${job.name}` })
}

/** Returns undefined if the Job is the paused one of this attempt. */
function removeEarlierJob(
  visit: ClaimedNode,
  job: JobView,
  reconcile: Reconcile,
): Blocker | undefined {
  const { name } = job
  const removing = blocker(
    'WaitingForPods',
    `waiting for Job ${name} of an earlier attempt to be deleted`,
  )
  if (job.deleting) return removing
  if (hasOwnJob(visit) && isUnstarted(job)) return undefined
  if (job.active > 0)
    return blocker('WaitingForPods', `Job ${name} of an earlier attempt still has pods`, {
      blockedBy: `Job/${job.namespace}/${name}`,
    })
  // The record is written before its Job starts, so another leader has done both, and the node
  // watch lags.
  const isStartedElsewhere = hasJobOfClaim(visit) && job.parallelism > 0
  if (
    isStartedElsewhere &&
    !reconcile.timers.keepAndCheckElapsed('jobStartedElsewhere', job.uid, STALE_MS)
  )
    return blocker(
      'WaitingForPods',
      `Job ${name} has already started; ` +
        `waiting for the controller's cached copy of node ${visit.node.name} to catch up`,
    )
  reconcile.step(visit.node.name, [{ is: 'deleteJob', job: jobRef(job) }])
  return removing
}

/** Records the start, and the state with which verification will compare the node. */
function startedWork(
  { rollout, node, work }: ClaimedNode,
  job: JobView,
  reconcile: Reconcile,
): Work {
  const cleared = reconcile.timers.peek('cleared', node.uid)
  const staticPods = staticPodsBeforeUpgrade(node, work, reconcile)
  return {
    ...withoutKubectlCordon(work),
    // An earlier attempt may have upgraded the node since the claim, which says nothing about this
    // attempt.
    from: node.kubeletVersion,
    // The Plan may have been edited to cordon nodes since the claim.
    disruptive: work.disruptive || rollout.disruptive,
    ...(cleared === undefined ? {} : { clearedAt: formatTime(cleared.wall) }),
    startedAt: formatTime(reconcile.now.wall),
    jobUID: job.uid,
    // A boot before the start does not count either, unless an earlier Job of the attempt may have
    // caused it.
    ...(work.bootID === undefined || work.deletions !== undefined ? {} : { bootID: node.bootID }),
    ...expectedReboot(rollout, node),
    ...(isServer(node) ? { server: serverBeforeUpgrade(node, reconcile) } : {}),
    ...(staticPods === undefined ? {} : { staticPods }),
  }
}

function quorumWarnings({ rollout, node }: ClaimedNode, reconcile: Reconcile): Action[] {
  const members = reconcile.etcdMembers.length
  const losesQuorum = node.etcd && rollout.disruptive && members < 3
  if (!losesQuorum) return []
  const message =
    `etcd has only ${plural(members, 'member')}, ` +
    'so etcd will be unavailable while this node is upgraded'
  return [planWarning(rollout.ref, node, 'EtcdNotRedundant', message)]
}

function startText(visit: ClaimedNode, { name, deadlineSeconds }: JobView): string {
  const { snapshot, supervision } = visit.work
  const parts = [
    `started Job ${name} to ${purposeOf(visit)}`,
    deadlineSeconds === undefined ? 'no deadline' : `deadline ${deadlineSeconds} s`,
  ]
  if (snapshot !== undefined) parts.push(`etcd snapshot ${snapshot}`)
  if (supervision?.state === 'Supervised') parts.push('supervised')
  return parts.join(', ')
}

function purposeOf({ rollout, node, work }: ClaimedNode): string {
  const { words, changesSoftware } = rollout.operation
  if (!changesSoftware) return `${words.verb} the service`
  return `${words.verb} from ${node.kubeletVersion} to ${work.target}`
}

function createUpgradeJob(
  visit: ClaimedNode,
  refused: Blocker[],
  reconcile: Reconcile,
): NodeReport {
  const { rollout, node, work } = visit
  const name = applyJobName(rollout.plan.metadata.name, node.name, work.hash)
  const remains = reconcile.cluster.pods.find(
    (pod) => pod.labels['job-name'] === name && pod.namespace === rollout.ref.namespace,
  )
  if (remains !== undefined)
    return inPhase(
      'Preflight',
      blocker(
        'WaitingForPods',
        `waiting for pod ${remains.name} of an earlier upgrade Job to be deleted`,
      ),
    )
  const blockers = startBlockers(rollout, node, reconcile)
  if (blockers.length > 0)
    return (
      releaseIfBlocked(visit, guardBlockers(rollout, node, reconcile), reconcile) ??
      inPhase('Preflight', ...blockers)
    )
  const supervisor =
    work.supervision?.state === 'Supervised'
      ? supervisorOf(rollout, node, reconcile, work.supervision.compared)
      : undefined
  const job = applyJob({ ...jobInputOf(rollout, node, reconcile, work), attempt: work, supervisor })
  reconcile.step(node.name, [{ is: 'createJob', job }])
  return inPhase('Preflight', ...refused)
}

/** The Job is still paused and has never had a pod. */
const isUnstarted = (job: JobView): boolean =>
  isActive(job) && job.parallelism === 0 && job.active === 0 && job.failedPods === 0

/** Checked before the Job is created, and again before it is started. */
function startBlockers(rollout: Rollout, node: NodeView, reconcile: Reconcile): Blocker[] {
  const blockers = guardBlockers(rollout, node, reconcile)
  if (blockers.length > 0) return blockers
  return [requireEtcdQuorumByHeartbeats(rollout, node, reconcile) ?? []].flat()
}

export function guardBlockers(rollout: Rollout, node: NodeView, reconcile: Reconcile): Blocker[] {
  return checkPlan(START_PLAN_GUARDS, rollout, reconcile).concat(
    checkNode(NODE_GUARDS, rollout, node, reconcile) ?? [],
  )
}

/**
 * Applies the release rule to a claim that guards block. Hooks, `prepare` and a drain count as
 * progress, and have their own limits.
 */
export function releaseIfBlocked(
  { rollout, node, work }: ClaimedNode,
  blockers: readonly Blocker[],
  reconcile: Reconcile,
): NodeReport | undefined {
  // A Job that was deleted may have broken the node, and its slot keeps the Plan from breaking the
  // next.
  if (work.deletions !== undefined && node.ready !== 'True') return undefined
  // A program that acknowledges hooks may have cordoned or tainted the node, and would do so again
  // after each release.
  const counted = blockers.filter(
    ({ reason }) => rollout.rules.hooks.before.length === 0 || !hasCause(reason, 'Unschedulable'),
  )
  const found = reasonToRelease(rollout, node, counted, reconcile)
  return found && releaseUnstarted(node, work, found.message, reconcile)
}

/**
 * The record shows that the upgrade has started, but the leader that wrote it exited before
 * starting the Job. The node is unchanged, so it returns to Preflight if a guard blocks it now, or
 * if its Plan is deleted or has another hash.
 */
export const revertInterruptedStart: Stage<StartedUpgrade> = (
  { rollout, node, work, job, pods },
  reconcile,
) => {
  if (job === undefined || !isUnstarted(job) || job.deleting || pods.length > 0) return undefined
  const isWanted =
    rollout !== undefined && work.planUID === rollout.ref.uid && work.hash === rollout.hash
  const blockers = isWanted ? startBlockers(rollout, node, reconcile) : []
  if (isWanted && blockers.length === 0) return undefined
  reconcile.step(node.name, [
    { is: 'deleteJob', job: jobRef(job), resourceVersion: job.resourceVersion },
    patchWork(node, withoutStart(work)),
  ])
  return inPhase('Preflight', ...blockers)
}
