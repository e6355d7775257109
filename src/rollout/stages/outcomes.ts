/** Finishes, fails or releases a claimed node. Each outcome is a single PATCH of the node. */
import { MAX_CAUSE_LENGTH } from '../../api/messages/failure-line.ts'
import { planLabel } from '../../api/names.ts'
import { operationOnNode } from '../../api/plan/operations.ts'
import type { FailureReason } from '../../api/reasons/reasons.ts'
import {
  type DrainTimeoutRecord,
  type FailureRecord,
  isMachineIntact,
  type MachineState,
  releasesLeftBy,
  type Work,
} from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { excerptOf, shortenLine } from '../../base/log-excerpt.ts'
import { doneLabels } from '../../suc/labels.ts'
import type { JobView, NodeView } from '../reconcile/cluster-state.ts'
import type { Action, NodeReport } from '../reconcile/decision.ts'
import { nodeEvent, planWarning, warnings } from '../reconcile/events.ts'
import { isActive, jobRef } from '../reconcile/job.ts'
import { hasCordonOfClaim, recordOf, withoutPast, withoutWork } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { uncordon, uncordonIf } from './cordon.ts'
import { isOnlyPlaceForPods } from './drain/skip.ts'
import { pendingRebootMs } from './reboot.ts'
import { type ClaimedNode, inPhase, isStarted, type StartedUpgrade } from './stage.ts'

/**
 * The node is done. It gets the Plan's labels, and is uncordoned unless that happened at the start
 * of a soak.
 */
export function finish(
  { rollout, node, work, key }: Pick<StartedUpgrade, 'rollout' | 'node' | 'work' | 'key'>,
  reconcile: Reconcile,
): NodeReport {
  const record = withoutPast(withoutWork(recordOf(node)), work.plan)
  // The start of an adopted upgrade is unknown. For a node without a slot, the record may have been
  // forged by its kubelet.
  if (work.adopted !== true && reconcile.hasSlot(work.plan, node)) {
    const notes = reconcile.notes(work.plan)
    const verifiedAt = work.provenAt === undefined ? reconcile.now.wall : Date.parse(work.provenAt)
    notes.longestMs = Math.max(notes.longestMs, verifiedAt - Date.parse(work.claimedAt))
    // Gates and hooks would distort the duration. The node's PATCH may take several reconciles, but
    // the upgrade must count only once.
    if (work.gated !== true && reconcile.timers.keepAndCheckNew('durationNoted', key)) {
      // The wait for heartbeats counts toward the upgrade, or agents' drains would seem slower.
      const startedAt = Date.parse(work.clearedAt ?? work.startedAt)
      const seconds = (ms: number): number => Math.max(0, Math.round(ms / 1000))
      if (work.server !== undefined) notes.reboots = work.server.bootID !== node.bootID
      notes.upgrades.push([
        seconds(startedAt - Date.parse(work.claimedAt)),
        seconds(verifiedAt - startedAt - requiredReadyMs({ node, work }, reconcile)),
      ])
    }
  }
  reconcile.step(node.name, [
    uncordon(node, record, labelsWhenDone(rollout, node, work)),
    nodeEvent(
      node,
      work.plan,
      'Normal',
      'UpgradeComplete',
      `${operationOnNode(rollout?.plan, work).name} complete: the node runs ${node.kubeletVersion}`,
    ),
  ])
  return inPhase('Done')
}

/**
 * Drover writes the Plan's labels whatever their keys, so they must not come from the node record:
 * a kubelet may write the record, but not a label such as `node-role.kubernetes.io/control-plane`.
 * A node that the Plan no longer selects, or that ran an earlier hash, only gets the hash.
 */
function labelsWhenDone(
  rollout: Rollout | undefined,
  node: NodeView,
  { plan, hash }: Work,
): Readonly<Record<string, string>> {
  if (rollout?.selected.has(node.name) === true) {
    // The status keeps the version of the claim even while the channel cannot be read.
    const { latestHash, latestVersion } = rollout.plan.status
    if (latestHash === hash) return doneLabels(rollout.plan, latestVersion, hash)
  }
  return { [planLabel(plan.slice(plan.indexOf('/') + 1))]: hash }
}

/** How long an upgraded node must stay Ready. */
export const requiredReadyMs = (
  started: Pick<StartedUpgrade, 'node' | 'work'>,
  reconcile: Pick<Reconcile, 'rules'>,
): number => Math.max(reconcile.rules(started.work.plan).minReadyMs, pendingRebootMs(started))

export interface Failure {
  readonly reason: FailureReason
  readonly message: string
  /** The error itself, where the message is about the Job. */
  readonly cause?: string | undefined
  readonly log?: string | undefined
  /** No container of this attempt ever ran, so the node can be uncordoned. */
  readonly intact: boolean
  /** The payload has put the previous release back, and has verified it. */
  readonly isRolledBack?: boolean
  /**
   * The node was lost, and no container was seen to start. It is retried if its kubelet confirms
   * that when it is back.
   */
  readonly lost?: FailureRecord['lost']
  /** Set when the payload's checks have refused the release. */
  readonly supervision?: 'Refused'
}

interface FailedAttempt {
  /** Undefined when the Plan is gone. */
  readonly rollout: Rollout | undefined
  readonly node: NodeView
  readonly work: Work
  /** The Job that failed or is left over. */
  readonly job: JobView | undefined
}

/**
 * Fails the attempt. The Job is suspended first, so that it does not run again once the machine is
 * repaired. Then the outcome is written to the node record.
 */
export function fail(
  { rollout, node, work, job }: FailedAttempt,
  failure: Failure,
  reconcile: Reconcile,
): NodeReport {
  const record = withoutPast(withoutWork(recordOf(node)), work.plan)
  const { reason, message, cause, log, intact, lost, supervision } = failure
  const machine = machineAfter(failure, node, work)
  const outcome: FailureRecord = {
    hash: work.hash,
    result: 'Failed',
    attempts: work.attempt,
    reason,
    // The remedy is at the end.
    message: shortenLine(message, 512),
    ...(cause === undefined ? {} : { cause: shortenLine(cause, MAX_CAUSE_LENGTH) }),
    ...(log === undefined || !reconcile.cluster.settings.failureLog
      ? {}
      : { log: excerptOf(log, { characters: 1024 }) }),
    snapshot: work.snapshot,
    at: formatTime(reconcile.now.wall),
    lost,
    // Adopted work may have begun before the node was at the target.
    ...(work.adopted === true ? {} : { from: work.from }),
    bootID: work.bootID,
    probe: work.probe ?? recordOf(node).past?.[work.plan]?.probe,
    staticPods: work.staticPods ?? recordOf(node).past?.[work.plan]?.staticPods,
    ...(!work.kubernetes && job?.complete === true && job.uid === work.jobUID
      ? { jobSucceeded: true }
      : {}),
    supervision: evidenceAgainstTarget(node, work, intact, supervision),
    machine,
    ...(work.kubernetes && machine === 'Changed'
      ? { releasesLeft: releasesAfter(failure, node, work) }
      : {}),
    planUID: work.planUID,
    target: work.target,
    kubernetes: work.kubernetes,
    disruptive: work.disruptive,
    restart: work.restart,
    retrySeen: work.retry,
    nodeRetrySeen: work.nodeRetry,
    generation: work.generation,
  }
  // Otherwise no new pod could run anywhere until an operator returns.
  const isNeeded = machine === 'RolledBack' && isOnlyPlaceForPods(node, reconcile)
  const uncordons = { Always: true, Never: false, IfUnchanged: intact || isNeeded }[
    reconcile.rules(work.plan).failure.uncordonOnFailure
  ]
  const actions: Action[] = []
  if (job !== undefined && isActive(job)) actions.push({ is: 'suspendJob', job: jobRef(job) })
  actions.push(
    uncordonIf(uncordons, node, { ...record, past: { ...record.past, [work.plan]: outcome } }),
  )
  const isRollback = operationOnNode(rollout?.plan, work).name === 'rollback'
  const text = isRollback ? `rollback failed: ${message}` : message
  actions.push(nodeEvent(node, work.plan, 'Warning', reason, text))
  if (rollout !== undefined) actions.push(planWarning(rollout.ref, node, reason, text))
  reconcile.step(node.name, actions)
  return inPhase('Failed')
}

function machineAfter({ intact, isRolledBack }: Failure, node: NodeView, work: Work): MachineState {
  if (isRolledBack === true) return 'RolledBack'
  if (!intact || work.deletions !== undefined) return 'Changed'
  // This attempt has done nothing, so the machine is as the one before has left it.
  const before = recordOf(node).past?.[work.plan]
  return before === undefined || isMachineIntact(before) ? 'Unchanged' : 'Changed'
}

const MAX_RELEASES_LEFT = 8

function releasesAfter({ intact }: Failure, node: NodeView, work: Work): string[] {
  const before = releasesLeftBy(recordOf(node).past?.[work.plan])
  const added = intact && work.deletions === undefined ? [] : [work.target]
  return [...before.filter((release) => !added.includes(release)), ...added].slice(
    -MAX_RELEASES_LEFT,
  )
}

/** Evidence outlasts later attempts, so that none of them falls back to the stock script. */
function evidenceAgainstTarget(
  node: NodeView,
  work: Work,
  intact: boolean,
  refusal: Failure['supervision'],
): FailureRecord['supervision'] {
  if (work.supervision?.state === 'Supervised' && isStarted(work) && !intact) return 'Failed'
  const before = recordOf(node).past?.[work.plan]
  return (before?.target === work.target ? before.supervision : undefined) ?? refusal
}

/**
 * Fails a node that has been unavailable for too long. `ifReady` is the reason when its Node is
 * Ready.
 */
export function failUnavailable(
  started: StartedUpgrade,
  message: string,
  reconcile: Reconcile,
  ifReady: FailureReason = 'ControlPlaneAway',
): NodeReport {
  const reason = ({ Unknown: 'NodeLost', False: 'NodeNotReady', True: ifReady } as const)[
    started.node.ready
  ]
  return fail(started, { reason, message, intact: false }, reconcile)
}

/**
 * Releases a node that has the old release again, but is no more Ready than before its rollback.
 * It is not done. Like any node that is not Ready, it is skipped until it recovers.
 */
export function releaseStillNotReady(node: NodeView, work: Work, reconcile: Reconcile): NodeReport {
  const message = `node released: it runs ${node.kubeletVersion} again, but is still not Ready`
  reconcile.step(node.name, [
    uncordonIf(true, node, withoutPast(withoutWork(recordOf(node)), work.plan)),
    nodeEvent(node, work.plan, 'Warning', 'NodeNotReady', message),
  ])
  return inPhase('Pending')
}

/** Releases the node before its upgrade starts. */
export function releaseUnstarted(
  node: NodeView,
  work: Work,
  why: string,
  reconcile: Reconcile,
): NodeReport {
  const operation = operationOnNode(reconcile.planNamed(work.plan)?.plan, work).name
  // A deleted upgrade Job may have changed the machine, even though the node is healthy.
  const when =
    work.deletions === undefined
      ? `before its ${operation} started`
      : `after its ${operation} Job was deleted`
  const failedBefore =
    recordOf(node).past?.[work.plan] !== undefined && !hasCordonOfClaim(node, work)
  reconcile.step(node.name, [
    // The cordon that an earlier failure left stays until an attempt succeeds.
    uncordonIf(!failedBefore, node, withoutWork(recordOf(node))),
    nodeEvent(node, work.plan, 'Normal', 'BackedOut', `node released ${when}: ${why}`),
  ])
  return inPhase('Pending')
}

/**
 * Releases a node that could not be drained in time. The record keeps the cause, so that other
 * nodes are claimed first.
 */
export function releaseUndrained(
  { rollout, node, work }: ClaimedNode,
  how: DrainTimeoutRecord['how'],
  message: string,
  reconcile: Reconcile,
): NodeReport {
  const record = recordOf(node)
  const before = record.blocked?.[work.plan]
  const entry: DrainTimeoutRecord = {
    hash: work.hash,
    how,
    attempts: (before?.hash === work.hash ? before.attempts : 0) + 1,
    message: message.slice(0, 512),
    at: formatTime(reconcile.now.wall),
    planUID: work.planUID,
    retrySeen: work.retry,
    nodeRetrySeen: work.nodeRetry,
    generation: work.generation,
  }
  const what =
    how === 'Release'
      ? `the node's ${operationOnNode(rollout.plan, work).name} is postponed and will be retried later`
      : 'the node stays cordoned, and the rollout continues without it'
  reconcile.step(node.name, [
    uncordonIf(how === 'Release', node, {
      ...withoutWork(record),
      blocked: { ...record.blocked, [work.plan]: entry },
    }),
    ...warnings(node, rollout, 'DrainTimeout', `${message}; ${what}`),
  ])
  return inPhase('Pending')
}
