/**
 * Cleans up what is no longer needed: cordons and records without work, Jobs without a record, and
 * unused helper pods.
 */
import { LABEL_NODE, LABEL_OUR_NODE, LABEL_PLAN, LABEL_ROLE, planLabel } from '../api/names.ts'
import { blocker } from '../api/reasons/reasons.ts'
import { parseAttemptMark } from '../api/state/attempt.ts'
import type { DrainTimeoutRecord, PlanKey } from '../api/state/record.ts'
import { messageOf } from '../base/errors.ts'
import {
  applyJobName,
  backupJobName,
  checkJobName,
  prepareJobName,
  safeName,
} from '../suc/names.ts'
import { NODE_GUARDS } from './guards/all-guards.ts'
import { requireFailuresWithinLimits } from './guards/drain-timeouts.ts'
import { requireEarlierPlansDone } from './guards/earlier-plans.ts'
import { isNodeRetryRequested } from './guards/failures.ts'
import { everyBlocker } from './guards/guard.ts'
import { requireNotAborted, requireUsablePolicy } from './guards/plan-eligibility.ts'
import { reasonToRelease } from './guards/queue.ts'
import { deleteUnwantedPods } from './helper-pods/runner.ts'
import { keepImagePods } from './images/keep.ts'
import { awaitsNetworkRepair } from './probe/failed-node.ts'
import type { JobView, NodeView } from './reconcile/cluster-state.ts'
import { isOver, jobRef } from './reconcile/job.ts'
import { cordonIsOurs, patchNode, recordOf } from './reconcile/node.ts'
import { isOrphaned } from './reconcile/orphan.ts'
import type { Reconcile } from './reconcile/reconcile.ts'
import { isDone } from './reconcile/rollout.ts'
import { advanceOrphan } from './stages/advance-nodes.ts'
import { uncordonIf } from './stages/cordon.ts'

export function cleanUp(reconcile: Reconcile): void {
  for (const node of reconcile.cluster.nodes) cleanUpNodeOrOrphan(node, reconcile)
  cleanUpJobs(reconcile)
  keepImagePods(reconcile)
  deleteUnwantedPods(reconcile)
}

/** Handles what no Plan's reconcile covers: work whose Plan is deleted, and leftovers. */
function cleanUpNodeOrOrphan(node: NodeView, reconcile: Reconcile): void {
  // The node's record was removed, but not its hook request.
  if (node.record === undefined && node.hook !== undefined)
    reconcile.step(node.name, [patchNode(node, recordOf(node))])
  if (node.record?.is !== 'Ok') return
  const { work } = node.record.record
  try {
    if (work === undefined) return cleanUpNode(node, reconcile)
    if (isOrphaned(work, reconcile)) advanceOrphan(node, work, reconcile)
  } catch (error) {
    reconcile.node(
      work?.plan ?? '',
      node.name,
      'Pending',
      blocker('InternalError', messageOf(error)),
    )
  }
}

/** Cleans up a node whose record has no unfinished work. */
function cleanUpNode(node: NodeView, reconcile: Reconcile): void {
  const record = recordOf(node)
  const past = filterEntries(record.past, (plan) => reconcile.planNamed(plan) !== undefined)
  const blocked = filterEntries(record.blocked, (plan, entry) =>
    isStillBlocked(node, plan, entry, reconcile),
  )
  const forgotten =
    Object.keys(past).length < Object.keys(record.past ?? {}).length ||
    Object.keys(blocked).length < Object.keys(record.blocked ?? {}).length
  const cordon = cordonIsOurs(node) ? record.cordon : undefined
  const uncordon =
    cordon !== undefined &&
    node.ready === 'True' &&
    !isKeptInQuarantine(node, cordon.plan, blocked[cordon.plan], reconcile) &&
    !reconcile.hasSlot(cordon.plan, node) &&
    !awaitsNetworkRepair(node, cordon.plan, reconcile)
  // A failed node that reached the target after all still calls its hooks while it has a slot.
  const isHookLeft =
    node.hook !== undefined && !Object.keys(past).some((plan) => reconcile.hasSlot(plan, node))
  if (uncordon || forgotten || isHookLeft || record.cordon !== cordon)
    reconcile.step(node.name, [uncordonIf(uncordon, node, { ...record, past, blocked, cordon })])
}

const filterEntries = <T>(
  byPlan: Readonly<Record<PlanKey, T>> | undefined,
  keep: (plan: PlanKey, entry: T) => boolean,
): Record<PlanKey, T> =>
  Object.fromEntries(Object.entries(byPlan ?? {}).filter(([plan, entry]) => keep(plan, entry)))

/**
 * A drain that timed out is forgotten when its Plan is deleted, recreated, aborted or has another
 * hash, or the node is done or no longer selected.
 */
function isStillBlocked(
  node: NodeView,
  plan: PlanKey,
  { planUID, hash }: DrainTimeoutRecord,
  reconcile: Reconcile,
): boolean {
  const rollout = reconcile.rollouts.get(plan)
  if (rollout === undefined) return reconcile.planNamed(plan) !== undefined
  if (
    requireNotAborted(rollout, reconcile) !== undefined ||
    !rollout.selected.has(node.name) ||
    (planUID ?? rollout.ref.uid) !== rollout.ref.uid
  )
    return false
  return rollout.hash === '' || (hash === rollout.hash && !isDone(rollout, node))
}

/**
 * After drover.io/retry the quarantine continues until the next attempt, or until the release rule
 * ends it.
 */
function isKeptInQuarantine(
  node: NodeView,
  plan: PlanKey,
  entry: DrainTimeoutRecord | undefined,
  reconcile: Reconcile,
): boolean {
  if (entry?.how !== 'Quarantine') return false
  const rollout = reconcile.rollouts.get(plan)
  if (
    rollout === undefined ||
    !isNodeRetryRequested(rollout, node, entry) ||
    requireUsablePolicy(rollout, reconcile) !== undefined
  )
    return true
  const blockers = everyBlocker(
    [
      (plan) => requireEarlierPlansDone(plan, reconcile),
      requireFailuresWithinLimits,
      ...NODE_GUARDS,
    ],
    rollout,
    node,
    reconcile,
  )
  return (
    reasonToRelease(
      rollout,
      node,
      blockers.filter(({ reason }) => reason !== 'NodeHeld'),
      reconcile,
    ) === undefined
  )
}

function cleanUpJobs(reconcile: Reconcile): void {
  const { settings } = reconcile.cluster
  /** UIDs of started Jobs, and the name and node of each Job that has yet to start. */
  const live = new Set<string>()
  for (const node of reconcile.recorded) {
    const { work } = recordOf(node)
    if (work === undefined) continue
    const { plan, hash, jobUID } = work
    const name = plan.slice(plan.indexOf('/') + 1)
    const checks = work.supervision === undefined ? [checkJobName] : []
    const backups = work.memberBackupAt === undefined ? [backupJobName] : []
    if (jobUID !== undefined) live.add(jobUID)
    else
      for (const nameOf of [applyJobName, prepareJobName, ...checks, ...backups])
        live.add(`${nameOf(name, node.name, hash)} ${safeName(node.name)}`)
  }
  for (const job of reconcile.cluster.jobs) {
    if (job.namespace !== settings.namespace || job.deleting) continue
    if (parseAttemptMark(job.attempt) === undefined) continue
    if (live.has(job.uid)) continue
    // A Job of an older attempt occupies the name that the node's current work needs. The stage
    // that creates the new Job deletes it.
    const node = job.labels[LABEL_OUR_NODE] ?? safeName(job.labels[LABEL_NODE] ?? '')
    if (live.has(`${job.name} ${node}`)) continue
    cleanUpJob(job, reconcile)
  }
}

function cleanUpJob(job: JobView, reconcile: Reconcile): void {
  const ttl = reconcile.cluster.settings.job.ttlSecondsAfterFinish
  const remove = (resourceVersion?: string) =>
    reconcile.step(`job ${job.uid}`, [
      {
        is: 'deleteJob',
        job: jobRef(job),
        ...(resourceVersion === undefined ? {} : { resourceVersion }),
      },
    ])
  const node = reconcile.nodeNamed(job.labels[LABEL_NODE] ?? job.labels[LABEL_OUR_NODE] ?? '')
  const isNodeDone = node !== undefined && hasUpgraded(job, node)
  if (isOver(job, reconcile)) {
    if (
      (job.labels[LABEL_ROLE] === 'prepare' && (job.ending ?? job).complete) ||
      reconcile.unwantedJobs.has(job.uid)
    )
      return remove()
    if (job.ttlSeconds === undefined)
      reconcile.step(`job ${job.uid}`, [{ is: 'expireJob', job: jobRef(job), ttlSeconds: ttl }], {
        // Until then, a returning SUC would take a complete Job for a successful upgrade.
        canWait: isNodeDone,
      })
    return
  }
  if (job.suspend) {
    // An upgrade often kills its own pod, and the node is verified before the Job creates the next
    // one. If it were kept, such a Job would look like a failure.
    if (isNodeDone || reconcile.timers.keepAndCheckElapsed('jobSuspended', job.uid, ttl * 1000))
      remove()
    return
  }
  // The Job never started, is an unneeded prepare run, or its node is gone: deleting it interrupts
  // no upgrade.
  if (job.parallelism === 0) return remove(job.resourceVersion)
  // A node that is younger than the Job is a new machine with an old name, so the Job is not for
  // it.
  if (job.labels[LABEL_ROLE] === 'prepare' || node === undefined || node.createdAt > job.createdAt)
    remove()
}

/** Returns true when the node is done with the hash of the apply Job. */
function hasUpgraded(job: JobView, node: NodeView): boolean {
  const label = planLabel(job.labels[LABEL_PLAN] ?? '')
  return job.labels[label] !== undefined && job.labels[label] === node.labels[label]
}
