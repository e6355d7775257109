/**
 * The point of no return. The apply Job is made paused, all guards are asked once more, the start
 * is recorded on the node, and then the Job runs.
 */
import { LABEL_NODE } from '../../api/names.ts'
import { blocker, type Blocker } from '../../api/reasons.ts'
import type { Work } from '../../api/record.ts'
import { formatTime } from '../../base/clock.ts'
import { jobDeadlineSeconds } from '../../suc/job.ts'
import { applyJobName } from '../../suc/names.ts'
import { NODE_GUARDS, START_PLAN_GUARDS } from '../guards/chain.ts'
import { checkNode, checkPlan } from '../guards/guard.ts'
import { jobNameTaken } from '../guards/node.ts'
import { releaseFor } from '../guards/queue.ts'
import { etcdQuorumSeen } from '../guards/quorum.ts'
import { serverBefore } from '../reconcile/control-plane.ts'
import { nodeEvent, planWarning } from '../reconcile/events.ts'
import { isActive, jobRef } from '../reconcile/job.ts'
import { isServer, patchWork, withoutStart } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { type JobView, type NodeView, STALE_MS } from '../reconcile/cluster-state.ts'
import { giveBackUnstarted } from './endings.ts'
import { applyJob, jobInputOf } from './jobs/apply-job.ts'
import { expectedReboot } from './reboot.ts'
import {
  inPhase,
  HEARTBEAT_POLL_MS,
  hasJobOfClaim,
  hasOwnJob,
  type Stage,
  type NodeProgress,
  type Started,
  type Visit,
} from './stage.ts'
import { withoutKubectlCordon } from './cordon.ts'

/** Longest time between making the apply Job and starting it. */
const PAUSED_MAX_MS = 60_000

/**
 * Asks for the heartbeats of the etcd members from the claim on, so that they are known when the
 * upgrade is to start. Holds no node.
 */
export const heartbeatsAsked: Stage<Visit> = ({ node, seen }, reconcile) => {
  // After a minute they are known, and a drain may take hours.
  askHeartbeats(
    node,
    reconcile.now.mono - seen.mono < 60_000 ? HEARTBEAT_POLL_MS : 4 * HEARTBEAT_POLL_MS,
    reconcile,
  )
  return undefined
}

function askHeartbeats(node: NodeView, maxAgeMs: number, reconcile: Reconcile): void {
  if (node.etcd)
    for (const member of reconcile.etcdMembers) reconcile.ask('heartbeat', member.name, maxAgeMs)
}

/** Never undefined: from the next pass on the node's record says that the upgrade has started. */
export const starting: Stage<Visit> = (visit, reconcile) => {
  const { rollout, node, work, job } = visit
  const refused = [reconcile.cluster.observed.rechecks.get(node.name) ?? []].flat()
  if (job === undefined) return makeJob(visit, refused, reconcile)
  const { name } = job
  const owner = job.labels[LABEL_NODE]
  if (owner !== node.name) {
    if (owner !== undefined && reconcile.nodeNamed(owner) !== undefined)
      return inPhase('Preflight', jobNameTaken(node, job, owner, rollout.key, reconcile))
    const message = `Job ${job.namespace}/${name} belongs to node ${owner ?? '(none)'}; remove it to go on`
    return inPhase(
      'Preflight',
      blocker('JobNameConflict', message, { blockedBy: `Job/${job.namespace}/${name}` }),
    )
  }
  const removing = inPhase(
    'Preflight',
    blocker('WaitingForPods', `Job ${name} of an earlier attempt is being removed`),
  )
  if (job.deleting) return removing
  if (!hasOwnJob(visit) || !isUntouched(job)) {
    if (job.active > 0) {
      const blockedBy = `Job/${job.namespace}/${name}`
      return inPhase(
        'Preflight',
        blocker('WaitingForPods', `Job ${name} of an earlier attempt still has pods`, {
          blockedBy,
        }),
      )
    }
    // A record is written before its Job starts, so another leader has done both, and the watch of
    // nodes is late.
    if (
      hasJobOfClaim(visit) &&
      job.parallelism > 0 &&
      !reconcile.timers.elapsed('jobStartedElsewhere', job.uid, STALE_MS)
    )
      return inPhase(
        'Preflight',
        blocker(
          'WaitingForPods',
          `Job ${name} has been started, and the record of node ${node.name} does not say so yet`,
        ),
      )
    reconcile.step(node.name, [{ do: 'deleteJob', job: jobRef(job) }])
    return removing
  }
  const blockers = startBlockers(rollout, node, reconcile)
  // The deadline of a paused Job runs all the same, so a Job that has waited is made anew.
  if (
    blockers.length > 0 ||
    reconcile.now.mono - reconcile.timers.since('jobCreated', job.uid).mono > PAUSED_MAX_MS
  ) {
    reconcile.step(node.name, [
      { do: 'deleteJob', job: jobRef(job), resourceVersion: job.resourceVersion },
    ])
    return inPhase('Preflight', ...blockers)
  }
  const recorded: Work = {
    ...withoutKubectlCordon(work),
    // An earlier attempt may have upgraded the node since the claim. That proves nothing about this
    // one.
    from: node.kubeletVersion,
    // The Plan may have been edited to cordon nodes since the claim.
    disruptive: work.disruptive || rollout.disruptive,
    startedAt: formatTime(reconcile.now.wall),
    jobUID: job.uid,
    // A boot before the start does not count either, unless an earlier Job of the attempt may have
    // caused it.
    ...(work.bootID === undefined || work.deletions !== undefined ? {} : { bootID: node.bootID }),
    ...expectedReboot(rollout, node),
    ...(isServer(node) ? { server: serverBefore(node, reconcile) } : {}),
  }
  const members = reconcile.etcdMembers.length
  const frail = node.etcd && rollout.disruptive && members < 3
  const deadline = jobDeadlineSeconds(rollout.plan, reconcile.cluster.settings.job) ?? 'none'
  const snapshot = work.snapshot === undefined ? '' : `, etcd snapshot ${work.snapshot}`
  const message = `Job ${name} starts, ${node.kubeletVersion} to ${work.target}, deadline ${deadline} s${snapshot}`
  const away = `with ${members} etcd members the datastore is away while this one is upgraded`
  reconcile.step(node.name, [
    { do: 'recheck', plan: rollout.key, node: node.name, job: jobRef(job), quorum: isServer(node) },
    patchWork(node, recorded),
    { do: 'startJob', job: jobRef(job) },
    ...(frail ? [planWarning(rollout.ref, node, 'EtcdNotRedundant', away)] : []),
    nodeEvent(node, rollout.key, 'Normal', 'UpgradeStarted', message),
  ])
  return inPhase('Preflight', ...refused)
}

function makeJob(visit: Visit, refused: Blocker[], reconcile: Reconcile): NodeProgress {
  const { rollout, node, work } = visit
  const name = applyJobName(rollout.plan.metadata.name, node.name, work.hash)
  const remains = reconcile.cluster.pods.find(
    (pod) => pod.labels['job-name'] === name && pod.namespace === rollout.ref.namespace,
  )
  if (remains !== undefined)
    return inPhase(
      'Preflight',
      blocker('WaitingForPods', `pod ${remains.name} of an earlier apply Job is still there`),
    )
  const blockers = startBlockers(rollout, node, reconcile)
  if (blockers.length > 0)
    return (
      releasedFor(visit, holdsOn(rollout, node, reconcile), reconcile) ??
      inPhase('Preflight', ...blockers)
    )
  reconcile.step(node.name, [
    {
      do: 'createJob',
      job: applyJob({ ...jobInputOf(rollout, node, reconcile, work), attempt: work }),
    },
  ])
  return inPhase('Preflight', ...refused)
}

/** The Job is as it was made. */
const isUntouched = (job: JobView): boolean =>
  isActive(job) && job.parallelism === 0 && job.active === 0 && job.failedPods === 0

/** Everything that is asked before the Job is made, and again before it is started. */
function startBlockers(rollout: Rollout, node: NodeView, reconcile: Reconcile): Blocker[] {
  askHeartbeats(node, HEARTBEAT_POLL_MS, reconcile)
  return holdsOn(rollout, node, reconcile).concat(etcdQuorumSeen(rollout, node, reconcile) ?? [])
}

export function holdsOn(rollout: Rollout, node: NodeView, reconcile: Reconcile): Blocker[] {
  return checkPlan(START_PLAN_GUARDS, rollout, reconcile).concat(
    checkNode(NODE_GUARDS, rollout, node, reconcile) ?? [],
  )
}

/**
 * A program that acknowledges hooks may have caused these, and would do so again after each
 * release.
 */
const BY_HOOKS: ReadonlySet<string> = new Set(['CordonedByOthers', 'UntoleratedTaint'])

/**
 * Applies the release rule to a claim that guards hold. Hooks, `prepare` and a drain are work in
 * progress, and have limits of their own.
 */
export function releasedFor(
  { rollout, node, work }: Visit,
  blockers: readonly Blocker[],
  reconcile: Reconcile,
): NodeProgress | undefined {
  // A Job that was deleted may have broken the node, and its slot keeps the Plan from breaking the
  // next.
  if (work.deletions !== undefined && node.ready !== 'True') return undefined
  const counted = blockers.filter(
    ({ reason }) => rollout.rules.hooks.before.length === 0 || !BY_HOOKS.has(reason),
  )
  const found = releaseFor(rollout, node, counted, reconcile)
  return found && giveBackUnstarted(node, work, found.message, reconcile)
}

/**
 * The record says that the upgrade has started, but the leader that wrote it ended before it
 * started the Job. The node has not been touched: if a guard holds it now, or its Plan is gone or
 * has another hash, it goes back before the point of no return.
 */
export const startStands: Stage<Started> = ({ rollout, node, work, job, pods }, reconcile) => {
  if (job === undefined || !isUntouched(job) || job.deleting || pods.length > 0) return undefined
  const isWanted =
    rollout !== undefined && work.planUID === rollout.ref.uid && work.hash === rollout.hash
  const blockers = isWanted ? startBlockers(rollout, node, reconcile) : []
  if (isWanted && blockers.length === 0) return undefined
  reconcile.step(node.name, [
    { do: 'deleteJob', job: jobRef(job), resourceVersion: job.resourceVersion },
    patchWork(node, withoutStart(work)),
  ])
  return inPhase('Preflight', ...blockers)
}
