/**
 * The node is back in service, but keeps its slot until each workload that its drain has moved has
 * as many Ready pods as before. Some of them can start only now.
 */
import { checkPlan } from '../guards/guard.ts'
import { isCordonedByOthers } from '../guards/node-in-use.ts'
import { requireNotAborted, requireNotUninstalling } from '../guards/plan-eligibility.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { WorkloadID } from '../reconcile/workload.ts'
import { stepAboutPod } from '../workloads/detach.ts'
import { suspectedWorkloads } from '../workloads/failing.ts'
import { isLeftCordoned, workloadPollMs } from '../workloads/moves.ts'
import { awaitWorkload, isAcceptedWorkload } from '../workloads/stalls.ts'
import { detachedPodOf, type Tally, tallyOf } from '../workloads/tally.ts'
import { returnToService } from './soaking.ts'
import { inPhase, isRolledBackWork, type Stage, type StartedUpgrade } from './stage.ts'

/** How long the scheduler gets to use the node, before a pod is taken to wait for another one. */
const SCHEDULING_MS = 60_000

export const requireWorkloadsReturned: Stage<StartedUpgrade> = (started, reconcile) => {
  const { rollout, work, key } = started
  if (work.moved === undefined || rollout === undefined) return undefined
  if (!isWorthWaiting(started, rollout, reconcile)) return undefined
  const awaited = Object.keys(work.moved.ready).filter(
    (id) => !isAcceptedWorkload(id, rollout, reconcile) && !hasReturned(id, started, reconcile),
  )
  if (awaited.length === 0) return undefined
  if (work.provenAt === undefined) returnToService(started, reconcile)
  else for (const id of awaited) rescheduleCrowdedPods(id, Date.parse(work.provenAt), reconcile)
  return inPhase('Verifying', ...awaited.map((id) => awaitWorkload(id, key, rollout, reconcile)))
}

/**
 * The scheduler does not know a host port that a pod does not declare. During the cordon, it may
 * have put a replacement beside a pod that has the port, where it would fail forever.
 */
function rescheduleCrowdedPods(id: WorkloadID, uncordonedAt: number, reconcile: Reconcile): void {
  const tally = tallyOf(id, reconcile)
  if (tally?.usesHostNetwork !== true || tally.replacements.is !== 'Failing') return
  for (const pod of tally.replacements.pods) {
    const isCrowded = tally.serving.some(({ node }) => node === pod.node)
    const wasTried = reconcile.cluster.observed.evictions.has(pod.uid)
    if (isCrowded && pod.createdAt < uncordonedAt && !wasTried)
      reconcile.step(stepAboutPod(pod), [{ is: 'evict', pod }])
  }
}

/** Another version may be the repair, so it must get the slot. */
function isWorthWaiting(started: StartedUpgrade, rollout: Rollout, reconcile: Reconcile): boolean {
  const { rules, hash } = rollout
  if (rules.workloads !== 'Protect' && rules.problem === undefined) return false
  if (isRolledBackWork(started) || (hash !== '' && hash !== started.work.hash)) return false
  return checkPlan([requireNotAborted, requireNotUninstalling], rollout, reconcile).length === 0
}

/** The drain has left its only pod running. An add-on's new pod belongs to the release. */
function isServedByOldPod(
  tally: Tally,
  { rollout, work }: StartedUpgrade,
  reconcile: Reconcile,
): boolean {
  if (tally.isAddOn || tally.expected !== 1 || detachedPodOf(tally) === undefined) return false
  const suspects = work.drainEnded?.suspects ?? []
  if (rollout === undefined || !suspects.includes(tally.id)) return true
  return suspectedWorkloads(rollout, suspects, reconcile).length === 0
}

function hasReturned(id: WorkloadID, started: StartedUpgrade, reconcile: Reconcile): boolean {
  const { node, key } = started
  const { timers, now } = reconcile
  const since = timers.keepAndGetStart('returning', key).mono
  // Once is enough, because other drains may keep taking its pods.
  if (timers.peek('workloadReturned', `${key} ${id}`) === undefined) {
    const answer = reconcile.ask('workload', id, workloadPollMs(now.mono - since), {})
    if (answer?.is !== 'Ok' || answer.at < since) return false
    const tally = tallyOf(id, reconcile)
    const isWhole = tally === undefined || isServedByOldPod(tally, started, reconcile)
    const replacements = isWhole ? 'NotNeeded' : tally.replacements.is
    const waitsForOtherCordon =
      replacements === 'Unplaced' &&
      answer.at > since + SCHEDULING_MS &&
      (isCordonedByOthers(node) || reconcile.recorded.some(isLeftCordoned))
    if (replacements !== 'NotNeeded' && !waitsForOtherCordon) return false
  }
  timers.keepRunning('workloadReturned', `${key} ${id}`)
  return true
}
