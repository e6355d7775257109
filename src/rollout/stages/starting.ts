/**
 * The point of no return. The apply Job is made paused, all guards are asked once more, the start
 * is recorded on the node, and then the Job runs.
 */
import { LABEL_NODE } from '../../api/names.ts'
import { hold, type Hold } from '../../api/reasons.ts'
import type { Work } from '../../api/record.ts'
import { formatTime } from '../../base/clock.ts'
import { jobDeadlineSeconds } from '../../suc/job.ts'
import { applyJobName } from '../../suc/names.ts'
import { NODE_GUARDS, START_PLAN_GUARDS } from '../guards/chain.ts'
import { checkNode, checkPlan } from '../guards/guard.ts'
import { jobNameTaken } from '../guards/node.ts'
import { releaseFor } from '../guards/queue.ts'
import { etcdQuorumSeen } from '../guards/quorum.ts'
import { serverBefore } from '../pass/control-plane.ts'
import { nodeEvent, planWarning } from '../pass/events.ts'
import { isActive, jobRef } from '../pass/job.ts'
import { isServer, patchWork, withoutStart } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import type { Rollout } from '../pass/rollout.ts'
import { type JobView, type NodeView, STALE_MS } from '../pass/world.ts'
import { giveBackUnstarted } from './endings.ts'
import { applyJob, jobInputOf } from './jobs/apply-job.ts'
import { expectedReboot } from './reboot.ts'
import {
  at,
  BEAT_POLL_MS,
  hasJobOfClaim,
  hasOwnJob,
  type Stage,
  type Standing,
  type Started,
  type Visit,
} from './stage.ts'
import { withoutKubectlCordon } from './work.ts'

/** Longest time between making the apply Job and starting it. */
const PAUSED_MAX_MS = 60_000

/**
 * Asks for the heartbeats of the etcd members from the claim on, so that they are known when the
 * upgrade is to start. Holds no node.
 */
export const heartbeatsAsked: Stage<Visit> = ({ node, seen }, pass) => {
  // After a minute they are known, and a drain may take hours.
  askHeartbeats(node, pass.now.mono - seen.mono < 60_000 ? BEAT_POLL_MS : 4 * BEAT_POLL_MS, pass)
  return undefined
}

function askHeartbeats(node: NodeView, maxAgeMs: number, pass: Pass): void {
  if (node.etcd) for (const member of pass.etcdMembers) pass.ask('beat', member.name, maxAgeMs)
}

/** Never undefined: from the next pass on the node's record says that the upgrade has started. */
export const starting: Stage<Visit> = (visit, pass) => {
  const { rollout, node, work, job } = visit
  const refused = [pass.world.observed.rechecks.get(node.name) ?? []].flat()
  if (job === undefined) return makeJob(visit, refused, pass)
  const { name } = job
  const owner = job.labels[LABEL_NODE]
  if (owner !== node.name) {
    if (owner !== undefined && pass.nodeNamed(owner) !== undefined)
      return at('Preflight', jobNameTaken(node, job, owner, rollout.key, pass))
    const message = `Job ${job.namespace}/${name} belongs to node ${owner ?? '(none)'}; remove it to go on`
    return at(
      'Preflight',
      hold('JobNameConflict', message, { blockedBy: `Job/${job.namespace}/${name}` }),
    )
  }
  const removing = at(
    'Preflight',
    hold('WaitingForPods', `Job ${name} of an earlier attempt is being removed`),
  )
  if (job.deleting) return removing
  if (!hasOwnJob(visit) || !isUntouched(job)) {
    if (job.active > 0) {
      const blockedBy = `Job/${job.namespace}/${name}`
      return at(
        'Preflight',
        hold('WaitingForPods', `Job ${name} of an earlier attempt still has pods`, { blockedBy }),
      )
    }
    // A record is written before its Job starts, so another leader has done both, and the watch of
    // nodes is late.
    if (
      hasJobOfClaim(visit) &&
      job.parallelism > 0 &&
      !pass.timers.elapsed('jobStartedElsewhere', job.uid, STALE_MS)
    )
      return at(
        'Preflight',
        hold(
          'WaitingForPods',
          `Job ${name} has been started, and the record of node ${node.name} does not say so yet`,
        ),
      )
    pass.step(node.name, [{ do: 'deleteJob', job: jobRef(job) }])
    return removing
  }
  const holds = startHolds(rollout, node, pass)
  // The deadline of a paused Job runs all the same, so a Job that has waited is made anew.
  if (
    holds.length > 0 ||
    pass.now.mono - pass.timers.since('jobCreated', job.uid).mono > PAUSED_MAX_MS
  ) {
    pass.step(node.name, [
      { do: 'deleteJob', job: jobRef(job), resourceVersion: job.resourceVersion },
    ])
    return at('Preflight', ...holds)
  }
  const recorded: Work = {
    ...withoutKubectlCordon(work),
    // An earlier attempt may have upgraded the node since the claim. That proves nothing about this
    // one.
    from: node.kubeletVersion,
    // The Plan may have been edited to cordon nodes since the claim.
    disruptive: work.disruptive || rollout.disruptive,
    startedAt: formatTime(pass.now.wall),
    jobUID: job.uid,
    // A boot before the start does not count either, unless an earlier Job of the attempt may have
    // caused it.
    ...(work.bootID === undefined || work.deletions !== undefined ? {} : { bootID: node.bootID }),
    ...expectedReboot(rollout, node),
    ...(isServer(node) ? { server: serverBefore(node, pass) } : {}),
  }
  const members = pass.etcdMembers.length
  const frail = node.etcd && rollout.disruptive && members < 3
  const deadline = jobDeadlineSeconds(rollout.plan, pass.world.settings.job) ?? 'none'
  const snapshot = work.snapshot === undefined ? '' : `, etcd snapshot ${work.snapshot}`
  const message = `Job ${name} starts, ${node.kubeletVersion} to ${work.target}, deadline ${deadline} s${snapshot}`
  const away = `with ${members} etcd members the datastore is away while this one is upgraded`
  pass.step(node.name, [
    { do: 'recheck', plan: rollout.key, node: node.name, job: jobRef(job), quorum: isServer(node) },
    patchWork(node, recorded),
    { do: 'startJob', job: jobRef(job) },
    ...(frail ? [planWarning(rollout.ref, node, 'EtcdNotRedundant', away)] : []),
    nodeEvent(node, rollout.key, 'Normal', 'UpgradeStarted', message),
  ])
  return at('Preflight', ...refused)
}

function makeJob(visit: Visit, refused: Hold[], pass: Pass): Standing {
  const { rollout, node, work } = visit
  const name = applyJobName(rollout.plan.metadata.name, node.name, work.hash)
  const remains = pass.world.pods.find(
    (pod) => pod.labels['job-name'] === name && pod.namespace === rollout.ref.namespace,
  )
  if (remains !== undefined)
    return at(
      'Preflight',
      hold('WaitingForPods', `pod ${remains.name} of an earlier apply Job is still there`),
    )
  const holds = startHolds(rollout, node, pass)
  if (holds.length > 0)
    return releasedFor(visit, holdsOn(rollout, node, pass), pass) ?? at('Preflight', ...holds)
  pass.step(node.name, [
    { do: 'createJob', job: applyJob({ ...jobInputOf(rollout, node, pass, work), attempt: work }) },
  ])
  return at('Preflight', ...refused)
}

/** The Job is as it was made. */
const isUntouched = (job: JobView): boolean =>
  isActive(job) && job.parallelism === 0 && job.active === 0 && job.failedPods === 0

/** Everything that is asked before the Job is made, and again before it is started. */
function startHolds(rollout: Rollout, node: NodeView, pass: Pass): Hold[] {
  askHeartbeats(node, BEAT_POLL_MS, pass)
  return holdsOn(rollout, node, pass).concat(etcdQuorumSeen(rollout, node, pass) ?? [])
}

export function holdsOn(rollout: Rollout, node: NodeView, pass: Pass): Hold[] {
  return checkPlan(START_PLAN_GUARDS, rollout, pass).concat(
    checkNode(NODE_GUARDS, rollout, node, pass) ?? [],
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
  holds: readonly Hold[],
  pass: Pass,
): Standing | undefined {
  // A Job that was deleted may have broken the node, and its slot keeps the Plan from breaking the
  // next.
  if (work.deletions !== undefined && node.ready !== 'True') return undefined
  const counted = holds.filter(
    ({ reason }) => rollout.rules.hooks.before.length === 0 || !BY_HOOKS.has(reason),
  )
  const found = releaseFor(rollout, node, counted, pass)
  return found && giveBackUnstarted(node, work, found.message, pass)
}

/**
 * The record says that the upgrade has started, but the leader that wrote it ended before it
 * started the Job. The node has not been touched: if a guard holds it now, or its Plan is gone or
 * has another hash, it goes back before the point of no return.
 */
export const startStands: Stage<Started> = ({ rollout, node, work, job, pods }, pass) => {
  if (job === undefined || !isUntouched(job) || job.deleting || pods.length > 0) return undefined
  const isWanted =
    rollout !== undefined && work.planUID === rollout.ref.uid && work.hash === rollout.hash
  const holds = isWanted ? startHolds(rollout, node, pass) : []
  if (isWanted && holds.length === 0) return undefined
  pass.step(node.name, [
    { do: 'deleteJob', job: jobRef(job), resourceVersion: job.resourceVersion },
    patchWork(node, withoutStart(work)),
  ])
  return at('Preflight', ...holds)
}
