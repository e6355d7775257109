/**
 * Preflight: what lies between the claim and the drain. The node can be given back untouched, and
 * is when the Plan no longer wants it or a guard closes.
 */
import { ANNOTATION_RETRY, LABEL_OUR_NODE } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { prepareJobName, safeName } from '../../suc/names.ts'
import { earlierPlansDone, planOfPrepare, prepareNeverEnds } from '../guards/after.ts'
import { KEEP_PLAN_GUARDS } from '../guards/chain.ts'
import { checkNode, checkPlan, everyBlocker } from '../guards/guard.ts'
import { nodeHeld, sharedJobName } from '../guards/node.ts'
import { paused, policyInForce } from '../guards/plan.ts'
import { outrankedBy } from '../guards/queue.ts'
import { oneServerAtATime } from '../guards/quorum.ts'
import { requireNoEtcdReset } from '../guards/restore.ts'
import { etcdPrepared, versionAllowed } from '../guards/versions.ts'
import { inWave } from '../guards/waves.ts'
import { hasEnded, jobRef, livePod, resultText } from '../reconcile/job.ts'
import { patchWork, recordOf, slotName } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { precheckDrain } from './drain/forecast.ts'
import { giveBackUnstarted, fail } from './endings.ts'
import { jobInputOf } from './jobs/apply-job.ts'
import { prepareJob } from './jobs/helpers.ts'
import { finalRefusal, refusalText, snapshotOf } from './jobs/result.ts'
import { inPhase, hasJobOfClaim, isOfAttempt, type Stage, type Visit } from './stage.ts'
import { holdsOn, releasedFor } from './starting.ts'
import { cordon, recordWork } from './cordon.ts'

const DAY_MS = 24 * 3600 * 1000

/** The Plan still wants the node, and no pair of higher rank goes first. */
export const wanted: Stage<Visit> = (visit, reconcile) => {
  const why = reasonToGiveBack(visit, reconcile)
  return why === undefined ? undefined : giveBackUnstarted(visit.node, visit.work, why, reconcile)
}

function reasonToGiveBack(visit: Visit, reconcile: Reconcile): string | undefined {
  const { rollout, node, work } = visit
  if (work.planUID !== rollout.ref.uid) return 'the Plan was deleted and made again'
  if (!rollout.selected.has(node.name)) return 'the Plan no longer selects the node'
  if (rollout.invalid !== undefined) return `the Plan is not valid any more: ${rollout.invalid}`
  if (rollout.hash !== '' && work.hash !== rollout.hash) return 'the Plan has changed'
  if (!rollout.plan.status.applying.includes(slotName(node)))
    return 'the node no longer stands in status.applying'
  const outranked = outrankedBy(
    node,
    everyBlocker([versionAllowed, inWave, oneServerAtATime], rollout, node, reconcile),
    reconcile,
  )
  return (
    nodeHeld(rollout, node, reconcile) ??
    outranked ??
    versionBlocker(visit, reconcile) ??
    checkPlan(KEEP_PLAN_GUARDS, rollout, reconcile)[0]
  )?.message
}

/**
 * The node was upgraded outside Drover, or its policy does not allow the step any more. Draining it
 * further is of no use.
 */
function versionBlocker({ rollout, node }: Visit, reconcile: Reconcile): Blocker | undefined {
  // The policy may be gone for a moment.
  if (policyInForce(rollout, reconcile) !== undefined) return undefined
  const held = checkNode([versionAllowed, etcdPrepared], rollout, node, reconcile)
  // A kubelet that starts anew may report no version for a moment.
  return held?.reason === 'VersionUnknown' ? undefined : held
}

export const notPaused: Stage<Visit> = ({ rollout }, reconcile) => {
  const stop = paused(rollout, reconcile)
  return stop === undefined ? undefined : inPhase('Preflight', stop)
}

/**
 * Stops a claimed node after a restore. Without a reset of etcd to show it, a claim that no
 * controller had renewed for a day when this leader first saw it comes from a restored backup, or
 * from before a long outage.
 */
export const notRestored: Stage<Visit> = ({ rollout, node, work, seen }, reconcile) => {
  const reset = requireNoEtcdReset(rollout, reconcile)
  if (reset !== undefined) return inPhase('Preflight', reset)
  const retried = (rollout.plan.metadata.annotations[ANNOTATION_RETRY] ?? '') !== work.retry
  const renewed = Math.max(Date.parse(work.claimedAt), Date.parse(work.renewedAt ?? work.claimedAt))
  if (seen.wall - renewed > DAY_MS && !retried) {
    const message = `the claim of ${work.claimedAt} is over a day old: a restored snapshot, or a long outage; set drover.io/retry on the Plan to go on`
    return inPhase('Preflight', blocker('RestoredState', message))
  }
  // A Plan without a deadline may prepare or drain for days, and the leader may change meanwhile.
  if (reconcile.now.wall - renewed < DAY_MS / 2) reconcile.wakeAtWall(renewed + DAY_MS / 2)
  else
    reconcile.step(node.name, [
      patchWork(node, { ...work, renewedAt: formatTime(reconcile.now.wall) }),
    ])
  return undefined
}

/** The Plan's `prepare` container has run, as a Job of its own before the cordon. */
export const prepared: Stage<Visit> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  if (
    rollout.plan.spec.prepare === undefined ||
    work.preparedAt !== undefined ||
    hasJobOfClaim(visit)
  )
    return undefined
  if (prepareNeverEnds(rollout, reconcile)) return undefined
  const name = prepareJobName(rollout.plan.metadata.name, node.name, work.hash)
  const job = reconcile.jobNamed(rollout.ref.namespace, name)
  const pods = reconcile.podsOf(job?.uid ?? '')
  // A Plan that `prepare` waits for may have got new work, and a taint may keep its pod from
  // starting.
  const waits =
    planOfPrepare(rollout, reconcile) === undefined
      ? undefined
      : earlierPlansDone(rollout, reconcile)
  const blockers = pods.some(({ ranContainer }) => ranContainer)
    ? []
    : holdsOn(rollout, node, reconcile)
  const released = releasedFor(visit, blockers.concat(waits ?? []), reconcile)
  if (released !== undefined) return released
  if (job === undefined) {
    const earlier = reconcile.cluster.pods.filter(({ labels }) => labels['job-name'] === name)
    const left = livePod(earlier, reconcile)
    if (left !== undefined)
      return inPhase(
        'Preflight',
        blocker('WaitingForPods', `pod ${left.name} of an earlier prepare Job has not ended`),
      )
    const made = prepareJob({ ...jobInputOf(rollout, node, reconcile, work), attempt: work })
    if (made !== undefined) reconcile.step(node.name, [{ do: 'createJob', job: made }])
    return inPhase('Preflight', blocker('Preparing', 'the prepare Job is being made'))
  }
  const owner = job.labels[LABEL_OUR_NODE]
  if (owner !== safeName(node.name))
    return inPhase('Preflight', sharedJobName(node.name, owner ?? ''))
  if (!isOfAttempt(job, visit) || job.deleting) {
    if (!job.deleting) reconcile.step(node.name, [{ do: 'deleteJob', job: jobRef(job) }])
    return inPhase(
      'Preflight',
      blocker('WaitingForPods', `the prepare Job ${name} of an earlier attempt is being removed`),
    )
  }
  const result = hasEnded(job) ? job : job.ending
  const left = livePod(pods, reconcile)
  // Before 1.31, Kubernetes reports the end of a Job while its pod is still terminating.
  if (
    result !== undefined &&
    left !== undefined &&
    (left.deleting || job.ending?.failed !== undefined)
  ) {
    const message = `the prepare Job ${name} ${resultText(result)}, but its pod ${left.name} is still terminating`
    if (!reconcile.timers.elapsed('prepareEnding', job.uid, rollout.rules.timeoutMs))
      return inPhase('Preflight', blocker('WaitingForPods', message))
    return fail(
      { rollout, node, work, job },
      { reason: 'PrepareFailed', message, intact: true },
      reconcile,
    )
  }
  if (result?.complete === true) {
    const snapshot = snapshotOf(pods)
    visit.work = {
      ...work,
      preparedAt: formatTime(reconcile.now.wall),
      ...(snapshot === undefined ? {} : { snapshot }),
    }
    return undefined
  }
  const refusal = finalRefusal(pods)
  if (result?.failed !== undefined || refusal !== undefined) {
    const why =
      refusal === undefined
        ? `${result?.failed?.reason}: ${result?.failed?.message}`
        : refusalText(refusal)
    const message = `Job ${job.namespace}/${job.name} failed: ${why}`
    return fail(
      { rollout, node, work, job },
      { reason: 'PrepareFailed', message, log: refusal?.log, intact: true },
      reconcile,
    )
  }
  const waiting = pods.find((pod) => pod.waiting !== undefined)?.waiting
  const detail = waiting === undefined ? '' : `: ${waiting.reason} ${waiting.message}`
  const state =
    node.ready === 'Unknown' ? `has not ended, and node ${node.name} has stopped reporting` : 'runs'
  return inPhase('Preflight', blocker('Preparing', `the prepare Job ${name} ${state}${detail}`))
}

/**
 * Hooks and `prepare` may have taken hours, and much may have happened to other nodes, so the
 * guards and an enforced forecast are asked again before the cordon, or before the Job of a Plan
 * that disrupts its nodes without one.
 */
export const cordoned: Stage<Visit> = (visit, reconcile) => {
  const { rollout, node } = visit
  if (!rollout.disruptive || node.unschedulable) return undefined
  const blockers = holdsOn(rollout, node, reconcile)
  if (
    rollout.plan.spec.prepare !== undefined &&
    rollout.rules.drain.forecast === 'Enforce' &&
    recordOf(node).cordon === undefined
  ) {
    const foreseen = precheckDrain(rollout, node, reconcile)
    if (foreseen.drains !== 'yes') blockers.push(foreseen.blocker)
  }
  if (blockers.length === 0) return rollout.cordons ? cordon(visit, reconcile) : undefined
  const released = releasedFor(visit, blockers, reconcile)
  if (released === undefined) recordWork(visit, reconcile)
  return released ?? inPhase('Preflight', ...blockers.slice(0, 1))
}

/**
 * What `prepare` has found out is in the node's record. The prepare Job may be gone when the drain
 * ends, or when the upgrade fails.
 */
export const recorded: Stage<Visit> = (visit, reconcile) =>
  recordWork(visit, reconcile) ? inPhase('Preflight') : undefined
