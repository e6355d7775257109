/**
 * The workloads that stall a Plan. Its state names each until it recovers, or until
 * drover.io/retry accepts its state for this request.
 */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import type { HeldPod, PlanState } from '../../api/state/plan-state.ts'
import { isNewRetry } from '../../api/state/retry.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import { isIgnored } from '../health/ids.ts'
import { ADD_ON_POLL_MS } from '../health/read-add-ons.ts'
import { isSameWhenStored } from '../health/record.ts'
import { kubernetesPlansOf } from '../health/watch.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { lastRetryOf, retryOf, type Rollout, targetOf, unfinishedOf } from '../reconcile/rollout.ts'
import { isHashOfRequest, isNextStepDue } from '../reconcile/steps.ts'
import type { WorkloadID } from '../reconcile/workload.ts'
import { isCrashingPod } from './crashes.ts'
import { workloadText } from './identity.ts'
import { readyBefore, workloadPollMs } from './moves.ts'
import { detachedPodOf, shortageText, type Tally, tallyOf } from './tally.ts'

/** As long as Kubernetes gives a Deployment to make progress by default. */
const MIN_WAIT_MS = 600_000

/** A tenant chooses how long its pods may take to start. */
const MAX_WAIT_MS = 3_600_000

/** The Plan's state has a bounded size. */
const MAX_STALLED = 40
const MAX_ACCEPTED = 120
const MAX_MESSAGES = 4
const MAX_MESSAGE_LENGTH = 600

export const ACCEPT_ADVICE = 'to continue anyway, set annotation drover.io/retry on the Plan'

type Stored = NonNullable<PlanState['workloads']>

/** What is stored for the Plan's request, with a new retry applied. */
function storedStalls(rollout: Rollout): Stored {
  const { hash, state } = rollout
  const empty = { hash, retrySeen: lastRetryOf(rollout), stalled: {}, accepted: [] }
  const stored = state.workloads
  if (stored === undefined || (hash !== '' && !isHashOfRequest(rollout, stored.hash))) return empty
  if (!isNewRetry(retryOf(rollout), stored.retrySeen)) return stored
  const accepted = [...stored.accepted, ...Object.keys(stored.stalled)].slice(-MAX_ACCEPTED)
  return { ...empty, accepted }
}

/** The rollout neither protects the workload nor waits for it. */
export function isAcceptedWorkload(
  id: WorkloadID,
  rollout: Rollout,
  reconcile: Reconcile,
): boolean {
  const accepted = reconcile.once(`accepted workloads ${rollout.key}`, () => {
    const isPeer = (other: Rollout): boolean =>
      rollout.kubernetesUpgrade &&
      other.kubernetesUpgrade &&
      (other.version === rollout.version || targetOf(other) === targetOf(rollout))
    const plans = [rollout, ...[...reconcile.rollouts.values()].filter(isPeer)]
    return new Set(plans.flatMap((plan) => storedStalls(plan).accepted))
  })
  return accepted.has(id) || isIgnored(id, rollout.rules.health.ignore)
}

export interface WorkloadStall {
  /** How many Ready pods the workload should have. */
  readonly expected: number
  /** Set if releasing the node makes the workload whole, although its drain would fail again. */
  readonly held: HeldPod | undefined
}

export const stalledWorkloads = (
  rollout: Rollout,
  reconcile: Reconcile,
): Map<WorkloadID, WorkloadStall> =>
  reconcile.once(`stalled workloads ${rollout.key}`, () => {
    const { stalled, held = {} } = storedStalls(rollout)
    const stored = Object.entries(stalled).map(
      ([id, expected]) => [id, { expected, held: held[id] }] as const,
    )
    return new Map(stored.filter(([id, stall]) => isStillStalled(id, stall, rollout, reconcile)))
  })

/** Only a stall that is stored counts, so that a new leader does not claim the node again. */
export function whyStallReleasesNodes(rollout: Rollout, reconcile: Reconcile): string | undefined {
  const id = Object.keys(storedStalls(rollout).stalled).find((stored) =>
    stalledWorkloads(rollout, reconcile).has(stored),
  )
  return id && `${workloadText(id)} stalls the Plan`
}

function isStillStalled(
  id: WorkloadID,
  { expected, held }: WorkloadStall,
  rollout: Rollout,
  reconcile: Reconcile,
): boolean {
  if (rollout.rules.workloads !== 'Protect' || unfinishedOf(rollout).length === 0) return false
  if (isAcceptedWorkload(id, rollout, reconcile)) return false
  if (reconcile.ask('workload', id, workloadPollMs(MIN_WAIT_MS), {})?.is !== 'Ok') return true
  const tally = tallyOf(id, reconcile)
  if (tally === undefined) return false
  if (held !== undefined && isStillHeld(held, tally, rollout)) return true
  return tally.ready < Math.min(expected, tally.desired)
}

function isStillHeld(held: HeldPod, { pods, unlisted }: Tally, rollout: Rollout): boolean {
  if (!unfinishedOf(rollout).some(({ name }) => name === held.node)) return false
  if (rollout.plan.spec.drain === undefined && !held.isFailing) return false
  const pod = pods.find(({ uid }) => uid === held.pod)
  if (pod === undefined) return unlisted !== undefined
  return !(held.wasDetached && pod.stopsFirst)
}

export function noteStall(id: WorkloadID, rollout: Rollout, reconcile: Reconcile): void {
  const stalled = stalledWorkloads(rollout, reconcile)
  if (stalled.has(id) || stalled.size >= MAX_STALLED) return
  const tally = tallyOf(id, reconcile)
  // A StatefulSet that lacks no pod of the drain stalls it for one that was broken before.
  const needsAll = tally?.isOrdered === true && tally.replacements.is === 'NotNeeded'
  stalled.set(id, {
    expected: needsAll ? tally.desired : readyBefore(id, reconcile),
    held: undefined,
  })
}

export function noteHeldPod(
  id: WorkloadID,
  pod: HeldPod,
  rollout: Rollout,
  reconcile: Reconcile,
): void {
  const stalled = stalledWorkloads(rollout, reconcile)
  if (stalled.get(id)?.held !== undefined) return
  if (!stalled.has(id) && stalled.size >= MAX_STALLED) return
  const messages = [...stalled.values()].filter(({ held }) => held?.message).length
  const message = messages < MAX_MESSAGES ? shortenLine(pod.message, MAX_MESSAGE_LENGTH) : ''
  stalled.set(id, { expected: readyBefore(id, reconcile), held: { ...pod, message } })
}

/** A detached pod's return deletes the failing replacement, so the message is kept. */
export function noteFailing(
  failing: readonly Tally[],
  message: string,
  rollout: Rollout,
  reconcile: Reconcile,
): void {
  for (const tally of failing) {
    const pod = detachedPodOf(tally)
    if (pod === undefined) {
      noteStall(tally.id, rollout, reconcile)
      continue
    }
    const held = { pod: pod.uid, node: pod.node, wasDetached: true, isFailing: true, message }
    noteHeldPod(tally.id, held, rollout, reconcile)
  }
}

export function workloadStateText(id: WorkloadID, reconcile: Reconcile, expected?: number): string {
  const tally = tallyOf(id, reconcile)
  if (tally !== undefined) return shortageText(tally, expected)
  const answer = reconcile.answer('workload', id)
  return answer?.is === 'Failed'
    ? `cannot read ${workloadText(id)}: ${answer.error}`
    : `checking ${workloadText(id)}`
}

const heldText = (id: WorkloadID, { message, node }: HeldPod): string =>
  message || `cannot drain node ${node}, because ${workloadText(id)} got no working replacement`

export function stallBlocker(id: WorkloadID, reconcile: Reconcile, stall?: WorkloadStall): Blocker {
  const state = stall?.held
    ? heldText(id, stall.held)
    : workloadStateText(id, reconcile, stall?.expected)
  const reason = stall?.held?.isFailing === true ? 'WorkloadsFailing' : 'WorkloadNotReady'
  return blocker(reason, `${state}; ${ACCEPT_ADVICE}`, { blockedBy: id })
}

export const replacementBlocker = (id: WorkloadID, reconcile: Reconcile): Blocker =>
  blocker('WaitingForWorkload', workloadStateText(id, reconcile), { blockedBy: id })

export function startLimitMs(id: WorkloadID, reconcile: Reconcile): number {
  const { startMs = 0 } = tallyOf(id, reconcile) ?? {}
  return Math.min(MAX_WAIT_MS, Math.max(MIN_WAIT_MS, startMs))
}

/** @param wait identifies the wait. The deadline starts again when it changes. */
export function awaitWorkload(
  id: WorkloadID,
  wait: string,
  rollout: Rollout,
  reconcile: Reconcile,
): Blocker {
  if (
    !reconcile.timers.keepAndCheckElapsed(
      'workloadAwaited',
      `${wait} ${id}`,
      startLimitMs(id, reconcile),
    )
  )
    return replacementBlocker(id, reconcile)
  noteStall(id, rollout, reconcile)
  return stallBlocker(id, reconcile)
}

/** A workload that has recovered by the end of a step is protected again in the next. */
function stillAccepted(accepted: WorkloadID[], reconcile: Reconcile): WorkloadID[] {
  if (!kubernetesPlansOf(reconcile).some((plan) => isNextStepDue(plan, reconcile))) return accepted
  return accepted.filter((id) => {
    reconcile.ask('workload', id, ADD_ON_POLL_MS.rollout, {})
    const tally = tallyOf(id, reconcile)
    return tally === undefined || tally.ready < tally.desired || tally.pods.some(isCrashingPod)
  })
}

/** Undefined when the Plan's state does not change. */
export function stallsToStore(rollout: Rollout, reconcile: Reconcile): Stored | undefined {
  if (rollout.hash === '' || rollout.rules.problem !== undefined) return undefined
  const stalled = stalledWorkloads(rollout, reconcile)
  if (rollout.state.workloads === undefined && stalled.size === 0) return undefined
  const stored = storedStalls(rollout)
  const heldPods = [...stalled].flatMap(([id, { held }]) => (held ? [[id, held] as const] : []))
  const next = {
    ...stored,
    hash: rollout.hash,
    stalled: Object.fromEntries([...stalled].map(([id, { expected }]) => [id, expected])),
    held: heldPods.length === 0 ? undefined : Object.fromEntries(heldPods),
    accepted: stillAccepted(stored.accepted, reconcile),
  }
  return isSameWhenStored(next, rollout.state.workloads) ? undefined : next
}
