/**
 * Verifying: the node is at the target, and has to stay Ready. The node itself is the evidence, not
 * the Job. Measured on real machines: the first pod of a good upgrade dies with containerd; a
 * complete Job can hide an old kubelet; a bad release leaves a silent node whose pod reads Running
 * for ever.
 */
import { hold } from '../../api/reasons.ts'
import { nodeEndAnswer } from '../guards/policy-gates.ts'
import { hasEnded, isActive, jobRef } from '../pass/job.ts'
import type { Pass } from '../pass/pass.ts'
import type { JobView, PodView } from '../pass/world.ts'
import { fail, failAway, stableMs } from './endings.ts'
import { hookHolds, hookToken, requestHooks } from './hooks.ts'
import { beatSince, changedVersion, controlPlaneAway, deadlineOf, givenUp } from './proof.ts'
import { pendingRebootMs } from './reboot.ts'
import { at, hasTimeLeft, type Stage, type Standing, type Started } from './stage.ts'

const waits = (message: string): Standing => at('Verifying', hold('Verifying', message))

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

export const verifying: Stage<Started> = (started, pass) => {
  const { node, work, job, pods, key } = started
  if (work.provenAt !== undefined) return undefined
  const { now, timers } = pass
  const unfinished = job !== undefined && !hasEnded(job)
  const running = pods.filter(mayRun)
  const away =
    node.ready === 'True'
      ? controlPlaneAway(started, pass)
      : `the node is not Ready (${node.ready})`
  if (away !== undefined) {
    const end =
      timers.peek('waitsForEnd', key) === undefined
        ? givenUp(started, pass)
        : lostAgain(started, away, pass)
    return end ?? waits(`the kubelet reports ${node.kubeletVersion}, and ${away}`)
  }
  if (!changedVersion(work) && !beatSince(node, pass, started.since))
    return givenUp(started, pass) ?? waits('waiting for a fresh heartbeat of the node')
  // minReady counts from the first proof with no pod running. A later pod of the Job finds nothing
  // to do, and does not begin it anew.
  const { reboot } = pass.rules(work.plan)
  // A machine may boot so quickly that the node is never seen NotReady.
  const boot = reboot === 'Off' ? key : `${key} ${node.bootID}`
  if (running.length > 0 && timers.peek('proven', boot) === undefined)
    return (
      stopOverdue(started, pass) ??
      givenUp(started, pass) ??
      waits(`pod ${running[0]?.name} of the apply Job still runs`)
    )
  const reboots = pendingRebootMs(started) > 0
  const stable = stableMs(started, pass)
  const ready = timers.since('proven', boot).mono + stable
  if (!timers.elapsed('proven', boot, stable)) {
    const message = `Ready at ${node.kubeletVersion}; it must stay so for ${stable / 1000} s${reboots ? ', because its Job may have asked for a reboot' : ''}`
    return at('Verifying', hold('Verifying', message, { retryAt: now.wall + ready - now.mono }))
  }
  // A machine that has gone down meanwhile still reads Ready, and any script may end with a reboot.
  const mayBeDown = reboots || (!work.kubernetes && work.disruptive)
  if (mayBeDown && !beatSince(node, pass, ready))
    return waits('waiting for a fresh heartbeat of the node')
  if (running.some((pod) => pod.phase === 'Running' && !pod.deleting) && unfinished)
    return (
      stopOverdue(started, pass) ?? waits(`pod ${running[0]?.name} of the apply Job still runs`)
    )
  if (unfinished && running.length === 0 && hasAllItsPods(job, pods)) return undefined
  if (unfinished && !job.suspend && !job.deleting) {
    // The node is proven, so the pod that the Job would start next has nothing to do. A suspended
    // Job would look like a failure.
    pass.step(node.name, [
      changedVersion(work)
        ? { do: 'endJob', job: jobRef(job) }
        : { do: 'suspendJob', job: jobRef(job), unshield: true },
    ])
    return waits('stopping what is left of the apply Job')
  }
  if (running.length > 0 || (unfinished && !job.suspended))
    return givenUp(started, pass) ?? waits('waiting for the last pod of the apply Job to end')
  return undefined
}

/** The policy's gates at NodeEnd are met, and its hooks after the upgrade have agreed. */
export const agreed: Stage<Started> = (started, pass) => {
  const { work } = started
  // The policy asked for nothing at the claim. An edit counts from the next node on.
  if (work.provenAt !== undefined || work.gated !== true) return undefined
  const standing = gatesMet(started, pass) ?? hooksAgreed(started, pass)
  if (standing !== undefined) pass.timers.since('waitsForEnd', started.key)
  return standing
}

function gatesMet(started: Started, pass: Pass): Standing | undefined {
  const { node, work } = started
  const { problem } = pass.rules(work.plan)
  // The policy cannot be read any more, so it is not known whether its gates are met.
  if (problem !== undefined) return at('Verifying', problem)
  const { holds, failed } = nodeEndAnswer(work.plan, node, work.jobUID, pass)
  const [first] = failed
  if (first !== undefined)
    return fail(started, { reason: 'GateFailed', message: first.message, intact: false }, pass)
  for (const { retryAt } of holds) if (retryAt !== undefined) pass.wakeAtWall(retryAt)
  return holds.length === 0 ? undefined : at('Verifying', ...holds)
}

function hooksAgreed({ node, work }: Started, pass: Pass): Standing | undefined {
  const { after } = pass.rules(work.plan).hooks
  if (after.length === 0) return undefined
  const token = hookToken('after', work)
  const holds = hookHolds(after, node, token, pass)
  if (holds.length === 0) return undefined
  requestHooks(node, token, pass)
  return at('Verifying', ...holds)
}

/**
 * The node was proven, and is away again while gates or hooks are waited for. The Job's time is
 * over, so the node has its own.
 */
function lostAgain(started: Started, away: string, pass: Pass): Standing | undefined {
  const { node, work } = started
  const { timeoutMs } = pass.rules(work.plan)
  const limit = pass.timers.since('away', started.key).mono + timeoutMs
  if (hasTimeLeft(started, limit, pass)) return undefined
  return failAway(
    started,
    `node ${node.name} was proven, and then away for ${timeoutMs / 1000} s: ${away}`,
    pass,
  )
}

/**
 * A pod that runs beyond the Job's deadline on a node that is at the target is stopped with its
 * Job.
 */
function stopOverdue(started: Started, pass: Pass): Standing | undefined {
  const { node, job } = started
  const deadline = deadlineOf(started)
  if (!Number.isFinite(deadline)) return undefined
  if (pass.now.wall < deadline) pass.wakeAtWall(deadline)
  if (pass.now.wall < deadline || job === undefined || !isActive(job)) return undefined
  pass.step(node.name, [{ do: 'suspendJob', job: jobRef(job), unshield: true }])
  return waits('the apply Job has run beyond its deadline; it is stopped')
}
