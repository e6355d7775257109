/**
 * Verifying: the node is at the target, and has to stay Ready. The node itself is the evidence, not
 * the Job. Measured on real machines: the first pod of a good upgrade dies with containerd; a
 * complete Job can hide an old kubelet; a bad release leaves a silent node whose pod reads Running
 * for ever.
 */
import { blocker } from '../../api/reasons.ts'
import { nodeEndAnswer } from '../guards/policy-gates.ts'
import { hasEnded, isActive, jobRef } from '../reconcile/job.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { JobView, PodView } from '../reconcile/cluster-state.ts'
import { fail, failAway, stableMs } from './endings.ts'
import { hookBlockers, hookToken, requestHooks } from './hooks.ts'
import { heartbeatSince, changedVersion, controlPlaneAway, deadlineOf, givenUp } from './proof.ts'
import { pendingRebootMs } from './reboot.ts'
import { inPhase, hasTimeLeft, type Stage, type NodeProgress, type Started } from './stage.ts'

const waits = (message: string): NodeProgress => inPhase('Verifying', blocker('Verifying', message))

/**
 * A pod that is deleted before a container has started runs nothing. Only its phase says that a
 * running pod has ended.
 */
const mayRun = ({ phase, deleting, ranContainer }: PodView): boolean =>
  phase === 'Running' || (phase === 'Pending' && (ranContainer || !deleting))

/**
 * The Job creates no further pod: one has succeeded (a terminating one may be replaced), or it is
 * being deleted and all its pods are known.
 */
const hasAllItsPods = (job: JobView, pods: readonly PodView[]): boolean =>
  pods.some((pod) => pod.phase === 'Succeeded' && !pod.deleting) ||
  (job.deleting && pods.length >= Math.max(1, job.active + job.failedPods))

export const verifying: Stage<Started> = (started, reconcile) => {
  const { node, work, job, pods, key } = started
  if (work.provenAt !== undefined) return undefined
  const { now, timers } = reconcile
  const unfinished = job !== undefined && !hasEnded(job)
  const running = pods.filter(mayRun)
  const away =
    node.ready === 'True'
      ? controlPlaneAway(started, reconcile)
      : `the node is not Ready (${node.ready})`
  if (away !== undefined) {
    const end =
      timers.peek('waitsForEnd', key) === undefined
        ? givenUp(started, reconcile)
        : lostAgain(started, away, reconcile)
    return end ?? waits(`the kubelet reports ${node.kubeletVersion}, and ${away}`)
  }
  if (!changedVersion(work) && !heartbeatSince(node, reconcile, started.since))
    return givenUp(started, reconcile) ?? waits('waiting for a fresh heartbeat of the node')
  // minReady counts from the first proof with no pod running. A later pod of the Job finds nothing
  // to do, and does not begin it anew.
  const { reboot } = reconcile.rules(work.plan)
  // A machine may boot so quickly that the node is never seen NotReady.
  const boot = reboot === 'Off' ? key : `${key} ${node.bootID}`
  if (running.length > 0 && timers.peek('proven', boot) === undefined)
    return (
      stopOverdue(started, reconcile) ??
      givenUp(started, reconcile) ??
      waits(`pod ${running[0]?.name} of the apply Job still runs`)
    )
  const reboots = pendingRebootMs(started) > 0
  const stable = stableMs(started, reconcile)
  const ready = timers.since('proven', boot).mono + stable
  if (!timers.elapsed('proven', boot, stable)) {
    const message = `Ready at ${node.kubeletVersion}; it must stay so for ${stable / 1000} s${reboots ? ', because its Job may have asked for a reboot' : ''}`
    return inPhase(
      'Verifying',
      blocker('Verifying', message, { retryAt: now.wall + ready - now.mono }),
    )
  }
  // A machine that has gone down meanwhile still reads Ready, and any script may end with a reboot.
  const mayBeDown = reboots || (!work.kubernetes && work.disruptive)
  if (mayBeDown && !heartbeatSince(node, reconcile, ready))
    return waits('waiting for a fresh heartbeat of the node')
  if (running.some((pod) => pod.phase === 'Running' && !pod.deleting) && unfinished)
    return (
      stopOverdue(started, reconcile) ??
      waits(`pod ${running[0]?.name} of the apply Job still runs`)
    )
  if (unfinished && running.length === 0 && hasAllItsPods(job, pods)) return undefined
  if (unfinished && !job.suspend && !job.deleting) {
    // The node is proven, so the pod that the Job would start next has nothing to do. A suspended
    // Job would look like a failure.
    reconcile.step(node.name, [
      changedVersion(work)
        ? { do: 'endJob', job: jobRef(job) }
        : { do: 'suspendJob', job: jobRef(job), unshield: true },
    ])
    return waits('stopping what is left of the apply Job')
  }
  if (running.length > 0 || (unfinished && !job.suspended))
    return givenUp(started, reconcile) ?? waits('waiting for the last pod of the apply Job to end')
  return undefined
}

/** The policy's gates at NodeEnd are met, and its hooks after the upgrade have agreed. */
export const agreed: Stage<Started> = (started, reconcile) => {
  const { work } = started
  // The policy asked for nothing at the claim. An edit counts from the next node on.
  if (work.provenAt !== undefined || work.gated !== true) return undefined
  const progress = gatesMet(started, reconcile) ?? hooksAgreed(started, reconcile)
  if (progress !== undefined) reconcile.timers.since('waitsForEnd', started.key)
  return progress
}

function gatesMet(started: Started, reconcile: Reconcile): NodeProgress | undefined {
  const { node, work } = started
  const { problem } = reconcile.rules(work.plan)
  // The policy cannot be read any more, so it is not known whether its gates are met.
  if (problem !== undefined) return inPhase('Verifying', problem)
  const { blockers, failed } = nodeEndAnswer(work.plan, node, work.jobUID, reconcile)
  const [first] = failed
  if (first !== undefined)
    return fail(started, { reason: 'GateFailed', message: first.message, intact: false }, reconcile)
  for (const { retryAt } of blockers) if (retryAt !== undefined) reconcile.wakeAtWall(retryAt)
  return blockers.length === 0 ? undefined : inPhase('Verifying', ...blockers)
}

function hooksAgreed({ node, work }: Started, reconcile: Reconcile): NodeProgress | undefined {
  const { after } = reconcile.rules(work.plan).hooks
  if (after.length === 0) return undefined
  const token = hookToken('after', work)
  const blockers = hookBlockers(after, node, token, reconcile)
  if (blockers.length === 0) return undefined
  requestHooks(node, token, reconcile)
  return inPhase('Verifying', ...blockers)
}

/**
 * The node was proven, and is away again while gates or hooks are waited for. The Job's time is
 * over, so the node has its own.
 */
function lostAgain(started: Started, away: string, reconcile: Reconcile): NodeProgress | undefined {
  const { node, work } = started
  const { timeoutMs } = reconcile.rules(work.plan)
  const limit = reconcile.timers.since('away', started.key).mono + timeoutMs
  if (hasTimeLeft(started, limit, reconcile)) return undefined
  return failAway(
    started,
    `node ${node.name} was proven, and then away for ${timeoutMs / 1000} s: ${away}`,
    reconcile,
  )
}

/**
 * A pod that runs beyond the Job's deadline on a node that is at the target is stopped with its
 * Job.
 */
function stopOverdue(started: Started, reconcile: Reconcile): NodeProgress | undefined {
  const { node, job } = started
  const deadline = deadlineOf(started)
  if (!Number.isFinite(deadline)) return undefined
  if (reconcile.now.wall < deadline) reconcile.wakeAtWall(deadline)
  if (reconcile.now.wall < deadline || job === undefined || !isActive(job)) return undefined
  reconcile.step(node.name, [{ do: 'suspendJob', job: jobRef(job), unshield: true }])
  return waits('the apply Job has run beyond its deadline; it is stopped')
}
