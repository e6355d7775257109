/**
 * Preflight: what lies between the claim and the drain. The node can be given back untouched, and
 * is when the Plan no longer wants it or a guard closes.
 */
import { ANNOTATION_RETRY, LABEL_OUR_NODE } from '../../api/names.ts'
import { type Hold, hold } from '../../api/reasons.ts'
import { formatTime } from '../../base/clock.ts'
import { prepareJobName, safeName } from '../../suc/names.ts'
import { earlierPlansDone, planOfPrepare, prepareNeverEnds } from '../guards/after.ts'
import { KEEP_PLAN_GUARDS } from '../guards/chain.ts'
import { checkNode, checkPlan, everyHold } from '../guards/guard.ts'
import { nodeHeld, sharedJobName } from '../guards/node.ts'
import { paused, policyInForce } from '../guards/plan.ts'
import { outrankedBy } from '../guards/queue.ts'
import { oneServerAtATime } from '../guards/quorum.ts'
import { requireNoEtcdReset } from '../guards/restore.ts'
import { etcdPrepared, versionAllowed } from '../guards/versions.ts'
import { inWave } from '../guards/waves.ts'
import { hasEnded, jobRef, livePod, resultText } from '../pass/job.ts'
import { patchWork, recordOf, slotName } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import { foresee } from './drain/forecast.ts'
import { giveBackUnstarted, fail } from './endings.ts'
import { jobInputOf } from './jobs/apply-job.ts'
import { prepareJob } from './jobs/helpers.ts'
import { finalRefusal, refusalText, snapshotOf } from './jobs/result.ts'
import { at, hasJobOfClaim, isOfAttempt, type Stage, type Visit } from './stage.ts'
import { holdsOn, releasedFor } from './starting.ts'
import { cordon, recordWork } from './work.ts'

const DAY_MS = 24 * 3600 * 1000

/** The Plan still wants the node, and no pair of higher rank goes first. */
export const wanted: Stage<Visit> = (visit, pass) => {
  const why = reasonToGiveBack(visit, pass)
  return why === undefined ? undefined : giveBackUnstarted(visit.node, visit.work, why, pass)
}

function reasonToGiveBack(visit: Visit, pass: Pass): string | undefined {
  const { rollout, node, work } = visit
  if (work.planUID !== rollout.ref.uid) return 'the Plan was deleted and made again'
  if (!rollout.selected.has(node.name)) return 'the Plan no longer selects the node'
  if (rollout.invalid !== undefined) return `the Plan is not valid any more: ${rollout.invalid}`
  if (rollout.hash !== '' && work.hash !== rollout.hash) return 'the Plan has changed'
  if (!rollout.plan.status.applying.includes(slotName(node)))
    return 'the node no longer stands in status.applying'
  const outranked = outrankedBy(
    node,
    everyHold([versionAllowed, inWave, oneServerAtATime], rollout, node, pass),
    pass,
  )
  return (
    nodeHeld(rollout, node, pass) ??
    outranked ??
    versionHold(visit, pass) ??
    checkPlan(KEEP_PLAN_GUARDS, rollout, pass)[0]
  )?.message
}

/**
 * The node was upgraded outside Drover, or its policy does not allow the step any more. Draining it
 * further is of no use.
 */
function versionHold({ rollout, node }: Visit, pass: Pass): Hold | undefined {
  // The policy may be gone for a moment.
  if (policyInForce(rollout, pass) !== undefined) return undefined
  const held = checkNode([versionAllowed, etcdPrepared], rollout, node, pass)
  // A kubelet that starts anew may report no version for a moment.
  return held?.reason === 'VersionUnknown' ? undefined : held
}

export const notPaused: Stage<Visit> = ({ rollout }, pass) => {
  const stop = paused(rollout, pass)
  return stop === undefined ? undefined : at('Preflight', stop)
}

/**
 * Stops a claimed node after a restore. Without a reset of etcd to show it, a claim that no
 * controller had renewed for a day when this leader first saw it comes from a restored backup, or
 * from before a long outage.
 */
export const notRestored: Stage<Visit> = ({ rollout, node, work, seen }, pass) => {
  const reset = requireNoEtcdReset(rollout, pass)
  if (reset !== undefined) return at('Preflight', reset)
  const retried = (rollout.plan.metadata.annotations[ANNOTATION_RETRY] ?? '') !== work.retry
  const renewed = Math.max(Date.parse(work.claimedAt), Date.parse(work.renewedAt ?? work.claimedAt))
  if (seen.wall - renewed > DAY_MS && !retried) {
    const message = `the claim of ${work.claimedAt} is over a day old: a restored snapshot, or a long outage; set drover.io/retry on the Plan to go on`
    return at('Preflight', hold('RestoredState', message))
  }
  // A Plan without a deadline may prepare or drain for days, and the leader may change meanwhile.
  if (pass.now.wall - renewed < DAY_MS / 2) pass.wakeAtWall(renewed + DAY_MS / 2)
  else pass.step(node.name, [patchWork(node, { ...work, renewedAt: formatTime(pass.now.wall) })])
  return undefined
}

/** The Plan's `prepare` container has run, as a Job of its own before the cordon. */
export const prepared: Stage<Visit> = (visit, pass) => {
  const { rollout, node, work } = visit
  if (
    rollout.plan.spec.prepare === undefined ||
    work.preparedAt !== undefined ||
    hasJobOfClaim(visit)
  )
    return undefined
  if (prepareNeverEnds(rollout, pass)) return undefined
  const name = prepareJobName(rollout.plan.metadata.name, node.name, work.hash)
  const job = pass.jobNamed(rollout.ref.namespace, name)
  const pods = pass.podsOf(job?.uid ?? '')
  // A Plan that `prepare` waits for may have got new work, and a taint may keep its pod from
  // starting.
  const waits =
    planOfPrepare(rollout, pass) === undefined ? undefined : earlierPlansDone(rollout, pass)
  const holds = pods.some(({ ranContainer }) => ranContainer) ? [] : holdsOn(rollout, node, pass)
  const released = releasedFor(visit, holds.concat(waits ?? []), pass)
  if (released !== undefined) return released
  if (job === undefined) {
    const earlier = pass.world.pods.filter(({ labels }) => labels['job-name'] === name)
    const left = livePod(earlier, pass)
    if (left !== undefined)
      return at(
        'Preflight',
        hold('WaitingForPods', `pod ${left.name} of an earlier prepare Job has not ended`),
      )
    const made = prepareJob({ ...jobInputOf(rollout, node, pass, work), attempt: work })
    if (made !== undefined) pass.step(node.name, [{ do: 'createJob', job: made }])
    return at('Preflight', hold('Preparing', 'the prepare Job is being made'))
  }
  const owner = job.labels[LABEL_OUR_NODE]
  if (owner !== safeName(node.name)) return at('Preflight', sharedJobName(node.name, owner ?? ''))
  if (!isOfAttempt(job, visit) || job.deleting) {
    if (!job.deleting) pass.step(node.name, [{ do: 'deleteJob', job: jobRef(job) }])
    return at(
      'Preflight',
      hold('WaitingForPods', `the prepare Job ${name} of an earlier attempt is being removed`),
    )
  }
  const result = hasEnded(job) ? job : job.ending
  const left = livePod(pods, pass)
  // Before 1.31, Kubernetes reports the end of a Job while its pod is still terminating.
  if (
    result !== undefined &&
    left !== undefined &&
    (left.deleting || job.ending?.failed !== undefined)
  ) {
    const message = `the prepare Job ${name} ${resultText(result)}, but its pod ${left.name} is still terminating`
    if (!pass.timers.elapsed('prepareEnding', job.uid, rollout.rules.timeoutMs))
      return at('Preflight', hold('WaitingForPods', message))
    return fail(
      { rollout, node, work, job },
      { reason: 'PrepareFailed', message, intact: true },
      pass,
    )
  }
  if (result?.complete === true) {
    const snapshot = snapshotOf(pods)
    visit.work = {
      ...work,
      preparedAt: formatTime(pass.now.wall),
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
      pass,
    )
  }
  const waiting = pods.find((pod) => pod.waiting !== undefined)?.waiting
  const detail = waiting === undefined ? '' : `: ${waiting.reason} ${waiting.message}`
  const state =
    node.ready === 'Unknown' ? `has not ended, and node ${node.name} has stopped reporting` : 'runs'
  return at('Preflight', hold('Preparing', `the prepare Job ${name} ${state}${detail}`))
}

/**
 * Hooks and `prepare` may have taken hours, and much may have happened to other nodes, so the
 * guards and an enforced forecast are asked again before the cordon, or before the Job of a Plan
 * that disrupts its nodes without one.
 */
export const cordoned: Stage<Visit> = (visit, pass) => {
  const { rollout, node } = visit
  if (!rollout.disruptive || node.unschedulable) return undefined
  const holds = holdsOn(rollout, node, pass)
  if (
    rollout.plan.spec.prepare !== undefined &&
    rollout.rules.drain.forecast === 'Enforce' &&
    recordOf(node).cordon === undefined
  ) {
    const foreseen = foresee(rollout, node, pass)
    if (foreseen.drains !== 'yes') holds.push(foreseen.hold)
  }
  if (holds.length === 0) return rollout.cordons ? cordon(visit, pass) : undefined
  const released = releasedFor(visit, holds, pass)
  if (released === undefined) recordWork(visit, pass)
  return released ?? at('Preflight', ...holds.slice(0, 1))
}

/**
 * What `prepare` has found out is in the node's record. The prepare Job may be gone when the drain
 * ends, or when the upgrade fails.
 */
export const recorded: Stage<Visit> = (visit, pass) =>
  recordWork(visit, pass) ? at('Preflight') : undefined
