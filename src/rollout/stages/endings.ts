/** How work on a node ends: done, failed, or given back. Each ending is one PATCH of the node. */
import { planLabel } from '../../api/names.ts'
import type { FailureReason } from '../../api/reasons.ts'
import type { Blocked, Outcome, Work } from '../../api/record.ts'
import { formatTime } from '../../base/clock.ts'
import { excerptOf } from '../../base/log-excerpt.ts'
import { doneLabels } from '../../suc/labels.ts'
import type { Action } from '../reconcile/decision.ts'
import { nodeEvent, planWarning, warnings } from '../reconcile/events.ts'
import { isActive, jobRef } from '../reconcile/job.ts'
import {
  hasCordonOfClaim,
  patchNode,
  recordOf,
  withoutPast,
  withoutWork,
} from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { JobView, NodeView } from '../reconcile/cluster-state.ts'
import { pendingRebootMs } from './reboot.ts'
import { inPhase, type NodeProgress, type Started, type Visit } from './stage.ts'

/**
 * The node is done. It gets the Plan's labels, and is uncordoned unless that happened at the start
 * of a soak.
 */
export function finish(
  { rollout, node, work, key }: Pick<Started, 'rollout' | 'node' | 'work' | 'key'>,
  reconcile: Reconcile,
): NodeProgress {
  const record = withoutPast(withoutWork(recordOf(node)), work.plan)
  // Nobody here knows when adopted work began. Of a node without a slot, only its kubelet may have
  // said that it was upgraded.
  if (work.adopted !== true && reconcile.hasSlot(work.plan, node)) {
    const notes = reconcile.notes(work.plan)
    const provenAt = work.provenAt === undefined ? reconcile.now.wall : Date.parse(work.provenAt)
    notes.longestMs = Math.max(notes.longestMs, provenAt - Date.parse(work.claimedAt))
    // Gates and hooks take their own time. The node's PATCH may take several passes, and the
    // upgrade counts once.
    if (work.gated !== true && reconcile.timers.isNew('durationNoted', key)) {
      const startedAt = Date.parse(work.startedAt)
      const seconds = (ms: number): number => Math.max(0, Math.round(ms / 1000))
      if (work.server !== undefined) notes.reboots = work.server.bootID !== node.bootID
      notes.upgrades.push([
        seconds(startedAt - Date.parse(work.claimedAt)),
        seconds(provenAt - startedAt - stableMs({ node, work }, reconcile)),
      ])
    }
  }
  reconcile.step(node.name, [
    patchNode(node, record, { uncordon: true, labels: labelsWhenDone(rollout, node, work) }),
    nodeEvent(node, work.plan, 'Normal', 'UpgradeComplete', `done at ${node.kubeletVersion}`),
  ])
  return inPhase('Done')
}

/**
 * The Plan's labels are Drover's to write, whatever their keys, so nothing in them comes from the
 * record: a kubelet may write that, but no label such as `node-role.kubernetes.io/control-plane`. A
 * node that the Plan no longer selects, or that ran an earlier hash, only gets the hash.
 */
function labelsWhenDone(
  rollout: Rollout | undefined,
  node: NodeView,
  { plan, hash }: Work,
): Readonly<Record<string, string>> {
  if (rollout?.selected.has(node.name) === true) {
    // As of the claim, also while the channel cannot be read.
    const { latestHash, latestVersion } = rollout.plan.status
    if (latestHash === hash) return doneLabels(rollout.plan, latestVersion, hash)
  }
  return { [planLabel(plan.slice(plan.indexOf('/') + 1))]: hash }
}

/** How long an upgraded node must stay Ready. */
export const stableMs = (
  started: Pick<Started, 'node' | 'work'>,
  reconcile: Pick<Reconcile, 'rules'>,
): number => Math.max(reconcile.rules(started.work.plan).minReadyMs, pendingRebootMs(started))

export interface Failure {
  readonly reason: FailureReason
  readonly message: string
  readonly log?: string | undefined
  /** No container of this attempt ever ran, so the node can be uncordoned. */
  readonly intact: boolean
  /**
   * The node was lost, and no container was seen to start. It is tried again if its kubelet, once
   * back, confirms that.
   */
  readonly lost?: Outcome['lost']
}

interface Attempt {
  /** Undefined when the Plan is gone. */
  readonly rollout: Rollout | undefined
  readonly node: NodeView
  readonly work: Work
  /** The Job that failed, or that is left. */
  readonly job: JobView | undefined
}

/**
 * The attempt has failed. The Job is suspended first, so that it does not run again once the
 * machine is repaired. Then the outcome is written into the node's record.
 */
export function fail(
  { rollout, node, work, job }: Attempt,
  { reason, message, log, intact, lost }: Failure,
  reconcile: Reconcile,
): NodeProgress {
  const record = withoutPast(withoutWork(recordOf(node)), work.plan)
  const outcome: Outcome = {
    hash: work.hash,
    result: 'Failed',
    attempts: work.attempt,
    reason,
    message: message.slice(0, 512),
    ...(log === undefined || !reconcile.cluster.settings.failureLog
      ? {}
      : { log: excerptOf(log, { characters: 1024 }) }),
    snapshot: work.snapshot,
    at: formatTime(reconcile.now.wall),
    lost,
    // Adopted work may have begun before the node was at the target.
    ...(work.adopted === true ? {} : { from: work.from }),
    bootID: work.bootID,
    ...(!work.kubernetes && job?.complete === true && job.uid === work.jobUID
      ? { jobSucceeded: true }
      : {}),
    planUID: work.planUID,
    target: work.target,
    kubernetes: work.kubernetes,
    disruptive: work.disruptive,
    retrySeen: work.retry,
    generation: work.generation,
  }
  const uncordon = { Always: true, Never: false, IfUnchanged: intact }[
    reconcile.rules(work.plan).failure.uncordonOnFailure
  ]
  const actions: Action[] = []
  if (job !== undefined && isActive(job)) actions.push({ do: 'suspendJob', job: jobRef(job) })
  actions.push(
    patchNode(node, { ...record, past: { ...record.past, [work.plan]: outcome } }, { uncordon }),
  )
  actions.push(nodeEvent(node, work.plan, 'Warning', reason, message))
  if (rollout !== undefined) actions.push(planWarning(rollout.ref, node, reason, message))
  reconcile.step(node.name, actions)
  return inPhase('Failed')
}

/** Fails a node that has been away for too long. `ifReady` is the reason when its Node is Ready. */
export function failAway(
  started: Started,
  message: string,
  reconcile: Reconcile,
  ifReady: FailureReason = 'ControlPlaneAway',
): NodeProgress {
  const reason = ({ Unknown: 'NodeLost', False: 'NodeNotReady', True: ifReady } as const)[
    started.node.ready
  ]
  return fail(started, { reason, message, intact: false }, reconcile)
}

/** Gives the node back before its upgrade starts. */
export function giveBackUnstarted(
  node: NodeView,
  work: Work,
  why: string,
  reconcile: Reconcile,
): NodeProgress {
  // A deleted apply Job may have changed the machine, although the node is well.
  const how = work.deletions === undefined ? 'untouched' : 'after its apply Job was deleted'
  const failedBefore =
    recordOf(node).past?.[work.plan] !== undefined && !hasCordonOfClaim(node, work)
  reconcile.step(node.name, [
    // The cordon that an earlier failure left stays until an attempt succeeds.
    patchNode(node, withoutWork(recordOf(node)), { uncordon: !failedBefore }),
    nodeEvent(node, work.plan, 'Normal', 'BackedOut', `node given back ${how}: ${why}`),
  ])
  return inPhase('Pending')
}

/**
 * Gives back a node that could not be drained in time. The record keeps why, so that other nodes
 * are taken first.
 */
export function giveBackUndrained(
  { rollout, node, work }: Visit,
  how: Blocked['how'],
  message: string,
  reconcile: Reconcile,
): NodeProgress {
  const record = recordOf(node)
  const before = record.blocked?.[work.plan]
  const entry: Blocked = {
    hash: work.hash,
    how,
    attempts: (before?.hash === work.hash ? before.attempts : 0) + 1,
    message: message.slice(0, 512),
    at: formatTime(reconcile.now.wall),
    planUID: work.planUID,
    retrySeen: work.retry,
    generation: work.generation,
  }
  const what =
    how === 'Release'
      ? 'given back, to be tried again later'
      : 'it gives its slot back and stays cordoned'
  reconcile.step(node.name, [
    patchNode(
      node,
      { ...withoutWork(record), blocked: { ...record.blocked, [work.plan]: entry } },
      { uncordon: how === 'Release' },
    ),
    ...warnings(node, rollout, 'DrainTimeout', `${message}; ${what}`),
  ])
  return inPhase('Pending')
}
