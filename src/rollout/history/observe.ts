/**
 * Completes a record from the node records. Each fact stays there for several reconciles, so a
 * write that is lost is made up for.
 */
import { runsOwnPayload } from '../../api/policy/supervision.ts'
import type {
  AgentsRecord,
  RecordedFailure,
  RolloutRecord,
  ServerRecord,
} from '../../api/state/history.ts'
import {
  type FailureRecord,
  machineStateOf,
  releasesLeftBy,
  type Work,
} from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isDone, type Rollout } from '../reconcile/rollout.ts'
import { boundedText, boundedTime, isCurrentServer } from './before.ts'
import { serverBefore } from './begin.ts'

/** Each one costs a write of the Plan. A server is listed even if the list is full. */
const MAX_FAILURES = 10
const MAX_MESSAGE_LENGTH = 300
const MAX_BACKUP_LENGTH = 256

export interface RecordInReconcile {
  readonly record: RolloutRecord
  readonly rollout: Rollout
  readonly reconcile: Reconcile
}

export function withNodesObserved(observation: RecordInReconcile): RolloutRecord {
  const { record, rollout, reconcile } = observation
  const { details } = record
  if (details === undefined) return record
  // A kubelet can write its node's record, but cannot take a slot.
  const claimed = reconcile.nodesInSlots(rollout.key)
  const joined = claimed
    .filter((node) => isCurrentServer(node) && startedWork(node, observation) !== undefined)
    .filter((node) => !details.servers.some(({ name }) => name === node.name))
    .map((node) => ({ ...serverBefore(rollout, node), joined: true }))
  const servers = [...details.servers, ...joined].map((entry) => observeServer(entry, observation))
  const agents = observeAgents(details.agents, claimed, observation)
  const failures = new Map(details.failures.map((failure) => [failure.node, failure]))
  let { moreFailed } = record
  for (const node of claimed) {
    const failure = failureOf(node, observation)
    if (failure === undefined) continue
    const hasRoom = failures.has(node.name) || failures.size < MAX_FAILURES
    if (hasRoom || isCurrentServer(node)) failures.set(node.name, failure)
    else moreFailed = true
  }
  return {
    ...record,
    failed: failures.size,
    moreFailed,
    details: { ...details, servers, agents, failures: [...failures.values()] },
  }
}

function startedWork(node: NodeView, { record, rollout }: RecordInReconcile): Work | undefined {
  const work = workOn(node, rollout.key)
  return work?.hash === record.hash && work.startedAt !== undefined ? work : undefined
}

const isSupervised = ({ supervision }: Work, { plan }: Rollout): boolean =>
  supervision?.state === 'Supervised' || runsOwnPayload(plan.spec.upgrade)

function observeServer(entry: ServerRecord, observation: RecordInReconcile): ServerRecord {
  const { record, rollout, reconcile } = observation
  const node = reconcile.nodeNamed(entry.name)
  if (node === undefined) return entry
  const work = startedWork(node, observation)
  if (work !== undefined) return withAttempt(entry, node, work, rollout)
  // A Job that has started runs to its end, even after the Plan has taken another target.
  if (record.closed === true && entry.state !== 'InProgress') return entry
  const state = restingState(node, observation)
  if (state === entry.state) return entry
  if (state === 'Pending' && entry.state !== 'InProgress') return entry
  const hasJustEnded = state === 'Done' && entry.startedAt !== undefined
  const doneAt = hasJustEnded ? formatTime(reconcile.now.wall) : undefined
  return { ...entry, state, runs: boundedText(node.kubeletVersion), doneAt }
}

function restingState(node: NodeView, observation: RecordInReconcile): ServerRecord['state'] {
  if (hasFinished(node, observation)) return 'Done'
  const past = ownFailure(node, observation)
  return past === undefined ? 'Pending' : machineStateOf(past)
}

/** An earlier rollout of the same version had the same hash. */
function ownFailure(
  node: NodeView,
  { record, rollout }: RecordInReconcile,
): FailureRecord | undefined {
  const past = recordOf(node).past?.[rollout.key]
  return past?.hash === record.hash && boundedTime(past.at) >= record.startedAt ? past : undefined
}

export const hasFinished = (node: NodeView, { record, rollout }: RecordInReconcile): boolean =>
  record.hash === rollout.hash
    ? isDone(rollout, node) && workOn(node, rollout.key) === undefined
    : node.labels[rollout.label] === record.hash &&
      recordOf(node).past?.[rollout.key]?.hash !== record.hash

/** A retry on a machine that has changed must not replace the way back. */
function withAttempt(
  entry: ServerRecord,
  node: NodeView,
  work: Work,
  rollout: Rollout,
): ServerRecord {
  const running: ServerRecord = { ...entry, state: 'InProgress', doneAt: undefined }
  const isIntact =
    work.from === entry.from &&
    work.deletions === undefined &&
    releasesLeftBy(recordOf(node).past?.[rollout.key]).length === 0
  if (entry.state !== 'Pending' && !isIntact) return running
  return {
    ...running,
    // The Job of an earlier rollout may have ended since this one began.
    from: entry.wasChanged === true ? boundedText(work.from) : entry.from,
    startedAt: boundedTime(work.startedAt ?? work.claimedAt),
    supervised: isSupervised(work, rollout),
    backup: work.snapshot && boundedText(work.snapshot, MAX_BACKUP_LENGTH),
  }
}

function observeAgents(
  agents: AgentsRecord,
  claimed: readonly NodeView[],
  observation: RecordInReconcile,
): AgentsRecord {
  let { supervised } = agents
  if (supervised === 'Unknown') return agents
  for (const node of claimed) {
    const work = startedWork(node, observation)
    if (work === undefined || isCurrentServer(node)) continue
    const own = isSupervised(work, observation.rollout) ? 'All' : 'None'
    supervised = supervised === 'NotStarted' || supervised === own ? own : 'Some'
  }
  return { ...agents, supervised }
}

function failureOf(node: NodeView, observation: RecordInReconcile): RecordedFailure | undefined {
  const past = ownFailure(node, observation)
  if (past === undefined) return undefined
  return {
    node: node.name,
    at: boundedTime(past.at),
    attempts: past.attempts,
    reason: boundedText(past.reason),
    message: shortenLine(past.message, MAX_MESSAGE_LENGTH),
    machine: machineStateOf(past),
  }
}
