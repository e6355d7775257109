/** Begins a Plan's watch over the cluster's health, from what the other Plans already know. */
import { runsExactly } from '../../api/releases/version.ts'
import type { HealthRecord, HealthState } from '../../api/state/plan-state.ts'
import { workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { lastRetryOf, type Rollout, targetOf } from '../reconcile/rollout.ts'
import { stampNow } from '../reconcile/stamps.ts'
import { addOnFaults } from './add-on-faults.ts'
import { withBaseline } from './baseline.ts'
import { currentCharts } from './charts.ts'
import type { HealthResult } from './cluster-health.ts'
import { excusedIn, excusesFor } from './excuses.ts'
import { isAddOn, isChart, isGate } from './ids.ts'
import { recordNodesBefore } from './lost-agents.ts'
import { offlineAtStart } from './node-faults.ts'
import { ADD_ON_POLL_MS, type AddOns, readAddOns } from './read-add-ons.ts'
import { copyOf, listed } from './record.ts'
import { addOnWatchersOf, kubernetesPlansOf, watchOf } from './watch.ts'

/** Such a Plan shares their baseline. */
const joinsOthers = (rollout: Rollout, { phase }: HealthRecord, reconcile: Reconcile): boolean =>
  phase !== 'Qualified' &&
  addOnWatchersOf(reconcile).some(({ watch }) => watch.target === targetOf(rollout))

export function readAddOnsToBegin(
  rollout: Rollout,
  record: HealthRecord,
  reconcile: Reconcile,
): AddOns {
  if (!rollout.kubernetesUpgrade) return { is: 'NotNeeded' }
  const phase = joinsOthers(rollout, record, reconcile) ? record.phase : 'Starting'
  return readAddOns(ADD_ON_POLL_MS.rollout, { ...record, phase }, reconcile)
}

export function beginWatch(
  rollout: Rollout,
  health: HealthResult,
  addOns: AddOns,
  reconcile: Reconcile,
): HealthState {
  const target = targetOf(rollout)
  const now = stampNow(reconcile)
  const own = rollout.state.health
  const known = health.components.filter(({ is }) => is !== 'AlreadyDown').map(({ id }) => id)
  const record = nextRound(rollout, health.record, known, addOns, reconcile)
  const faults = addOns.is === 'Read' ? addOnFaults(addOns, record, reconcile) : []
  const worse = faults.filter(({ extent }) => extent !== 'AsBefore').map(({ id }) => id)
  // A chart that is not Down may still be installed, and the next minor version waits for that.
  const recent = [...known, ...worse].filter((id) => !isChart(id))
  const damage = [...(record.problems ?? []), ...recent].filter((id) => !isGate(id))
  const sameTarget = [rollout, ...kubernetesPlansOf(reconcile)]
    .map(({ state }) => state.health)
    .find((watch) => watch?.target === target)
  const { state = 'Healthy', since = now, message, degradedAt } = watchOf(rollout, reconcile) ?? {}
  return {
    target,
    from: own?.target === target ? own.from : versionBefore(rollout, reconcile),
    activeAt: now,
    state,
    since,
    message,
    degradedAt,
    excused: sameTarget ? sameTarget.excused : excusesFor(fixable(damage, rollout, reconcile)),
    retrySeen: lastRetryOf(rollout),
    refused: own?.refused,
    ...copyOf(record),
  }
}

/** @param damage the components that are Down or Settling, if any Plan is watching */
function nextRound(
  rollout: Rollout,
  before: HealthRecord,
  damage: readonly string[],
  addOns: AddOns,
  reconcile: Reconcile,
): HealthRecord {
  const record: HealthRecord = {
    ...before,
    round: (before.round ?? 0) + 1,
    // Of two Plans that begin at once, the one that also records the add-ons must win.
    revision: Number(rollout.kubernetesUpgrade),
    ...offlineAtStart(rollout, damage, reconcile),
    problems: listed(before.problems?.filter((id) => isAddOn(id) || damage.includes(id)) ?? []),
  }
  if (!rollout.kubernetesUpgrade || joinsOthers(rollout, before, reconcile)) return record
  const watchers = addOnWatchersOf(reconcile)
  const forgotten = { baseline: undefined, providers: undefined, charts: currentCharts(reconcile) }
  const starting = {
    ...record,
    ...(watchers.length === 0 ? forgotten : {}),
    phase: 'Starting',
    nodesBefore: recordNodesBefore(reconcile),
  }
  return addOns.is === 'Read' ? withBaseline(starting, addOns, reconcile) : starting
}

/** What a node in progress ran before. */
function versionBefore(rollout: Rollout, reconcile: Reconcile): string | undefined {
  if (!rollout.kubernetesUpgrade) return undefined
  return reconcile
    .nodesInSlots(rollout.key)
    .map((node) => workOn(node, rollout.key)?.from ?? node.kubeletVersion)
    .find((version) => !runsExactly(version, rollout.version))
}

/**
 * The damage that the target may fix, and that therefore does not stop it. A version that a node
 * already runs can fix only what the previous target has broken on other nodes.
 */
function fixable(
  damage: readonly string[],
  rollout: Rollout,
  { cluster }: Reconcile,
): readonly string[] {
  const isRunning = (version: string): boolean =>
    cluster.nodes.some(({ kubeletVersion }) => runsExactly(kubeletVersion, version))
  if (!isRunning(targetOf(rollout))) return damage
  const previous = rollout.state.health
  if (previous === undefined || !isRunning(previous.target)) return []
  const wasExcused = excusedIn(previous.excused)
  return damage.filter((id) => !wasExcused(id))
}
