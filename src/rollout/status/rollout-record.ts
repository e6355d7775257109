/** Keeps a Plan's history (annotation drover.io/history) up to date. No rollout waits for it. */
import { ANNOTATION_HISTORY } from '../../api/names.ts'
import type { ReleaseCrds } from '../../api/releases/crd-inventory.ts'
import {
  formatHistory,
  type RolloutRecord,
  storedHistoryOf,
  withReleaseCrds,
} from '../../api/state/history.ts'
import { formatTime } from '../../base/clock.ts'
import {
  beginRecord,
  continuesRecord,
  hasBegun,
  requestOfStep,
  withLastReopened,
} from '../history/begin.ts'
import { crdsToRecord } from '../history/crds.ts'
import { hasFinished, type RecordInReconcile, withNodesObserved } from '../history/observe.ts'
import { recordedOutcome } from '../history/outcome.ts'
import { rolloutRecordsOf } from '../history/unrecorded.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { currentVerdict } from './conditions.ts'
import type { Progress } from './progress.ts'

type Outcome = RolloutRecord['outcome']

export function writeHistory(progress: Progress, reconcile: Reconcile): void {
  const { key, ref: plan, resourceVersion } = progress.rollout
  const crds = crdsToRecord(progress.rollout, reconcile)
  // Another write of the Plan would conflict with this one, and causes another reconcile.
  if (reconcile.hasStep(`plan ${key}`) || reconcile.hasStep(`memory ${key}`)) return
  const text = changedHistory(progress, crds, reconcile)
  if (text !== undefined)
    reconcile.step(`history ${key}`, [{ is: 'writeHistory', plan, resourceVersion, text }])
}

/** The new value of the annotation; undefined when it does not change. */
function changedHistory(
  progress: Progress,
  crds: ReleaseCrds | undefined,
  reconcile: Reconcile,
): string | undefined {
  const { plan, hash } = progress.rollout
  const stored = storedHistoryOf(plan)
  if (stored.is === 'Failed' || hash === '') return undefined
  const before = stored.history.rollouts
  const rollouts = updatedRecords(
    withLastReopened(before, progress.rollout, reconcile),
    progress,
    reconcile,
  )
  const isSame = (record: RolloutRecord, index: number): boolean =>
    record === before[index] || JSON.stringify(record) === JSON.stringify(before[index])
  const addsCrds = crds !== undefined && continuesRecord(progress.rollout, rollouts.at(-1))
  if (rollouts.every(isSame) && !addsCrds) return undefined
  const history = addsCrds ? withReleaseCrds(stored.history, crds) : stored.history
  const text = formatHistory({ ...history, rollouts }, plan)
  return text === plan.metadata.annotations[ANNOTATION_HISTORY] ? undefined : text
}

function updatedRecords(
  stored: readonly RolloutRecord[],
  progress: Progress,
  reconcile: Reconcile,
): RolloutRecord[] {
  const { rollout } = progress
  const begins =
    !continuesRecord(rollout, stored.at(-1)) && hasBegun(rollout, stored.at(-1), reconcile)
  const records = [...(begins ? rolloutRecordsOf(rollout.plan, reconcile.cluster.nodes) : stored)]
  if (begins && !continuesRecord(rollout, records.at(-1)))
    records.push(beginRecord(rollout, records.at(-1), reconcile))
  const current = continuesRecord(rollout, records.at(-1)) ? records.pop() : undefined
  const previous = records.pop()
  if (previous !== undefined) records.push(leftBehind({ record: previous, rollout, reconcile }))
  if (current !== undefined) records.push(continued(current, progress, reconcile))
  return records
}

/** Nodes that join a complete rollout change neither its outcome nor its end. */
function continued(before: RolloutRecord, progress: Progress, reconcile: Reconcile): RolloutRecord {
  const { rollout } = progress
  const record = withNodesObserved({
    record: { ...before, hash: rollout.hash, request: requestOfStep(before, rollout) },
    rollout,
    reconcile,
  })
  if (record.outcome === 'Complete') return record
  return withOutcome(record, currentOutcome(progress, reconcile), reconcile)
}

function currentOutcome(progress: Progress, reconcile: Reconcile): Outcome {
  const { counts, applying, awaitingLabel } = progress
  // Each step has its own record, which ends before the Plan does.
  if (counts.done === counts.selected && applying.length + awaitingLabel.length === 0)
    return 'Complete'
  return recordedOutcome(currentVerdict(progress, reconcile))
}

/** A complete rollout stays open, because the Plan may return to it without changing a node. */
function leftBehind(observation: RecordInReconcile): RolloutRecord {
  const { record: before, rollout, reconcile } = observation
  if (before.outcome === 'Complete') return before
  if (before.closed === true && before.hash === rollout.hash) return before
  const record = withNodesObserved(observation)
  if (record.closed === true) return record
  const isComplete = [...rollout.selected.values()].every((node) => hasFinished(node, observation))
  if (isComplete) return withOutcome(record, 'Complete', reconcile)
  const outcome = record.outcome === 'InProgress' ? 'Superseded' : record.outcome
  return { ...withOutcome(record, outcome, reconcile), closed: true }
}

function withOutcome(record: RolloutRecord, outcome: Outcome, { now }: Reconcile): RolloutRecord {
  if (outcome === record.outcome) return record
  return {
    ...record,
    outcome,
    endedAt: outcome === 'InProgress' ? undefined : formatTime(now.wall),
  }
}
