/**
 * What is stored about the cluster's health. Each Plan that watches keeps a copy in its persisted
 * state, so that any Plan can be deleted. The newest copy counts.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  asStored,
  HEALTH_RECORD_KEYS,
  type HealthRecord,
  type HealthState,
} from '../../api/memory.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { shortened } from './ids.ts'
import { addOnWatchersOf, kubernetesPlansOf, watchersOf } from './watch.ts'

/** Longest list of objects in the persisted state. */
export const MAX_LISTED = 40

export const listed = (ids: readonly string[]): string[] | undefined =>
  ids.length === 0 ? undefined : [...new Set(ids)].slice(0, MAX_LISTED)

/** Ignores the order of keys, and undefined members. */
export const isSameWhenStored = (a: unknown, b: unknown): boolean =>
  isDeepStrictEqual(asStored(a), asStored(b))

/** Names every member, so that spreading the result replaces an earlier copy. */
export const copyOf = (record: HealthRecord): HealthRecord =>
  Object.fromEntries(HEALTH_RECORD_KEYS.map((key) => [key, record[key]]))

const newestFirst = (a: HealthState, b: HealthState): number =>
  (b.round ?? 0) - (a.round ?? 0) || (b.revision ?? 0) - (a.revision ?? 0)

export function storedRecord(reconcile: Reconcile): HealthRecord {
  const [newest] = [...reconcile.rollouts.values()]
    .flatMap(({ state }) => state.health ?? [])
    .toSorted(newestFirst)
  return copyOf(newest?.round === undefined ? mergedFromPlans(reconcile) : newest)
}

/** Release `cbab0bd6` stored a separate health for each Plan. */
function mergedFromPlans(reconcile: Reconcile): HealthRecord {
  const watching = watchersOf(reconcile).map(({ rollout }) => rollout)
  const [latest] = addOnWatchersOf(reconcile)
    .flatMap(({ watch }) => (watch.baseline === undefined ? [] : watch))
    .toSorted((a, b) => b.activeAt - a.activeAt)
  const offline = watching.flatMap(({ state }) => state.soak?.offline ?? [])
  const reporting = watching.length > 0 ? watching : kubernetesPlansOf(reconcile)
  return {
    round: 0,
    revision: 1,
    phase: latest === undefined ? 'Starting' : 'Active',
    beganAt: latest?.activeAt,
    baseline: latest?.baseline,
    late: latest?.late,
    offline: listed(offline.map((name) => shortened(`Node/${name}`))),
    problems: listed(reporting.flatMap(({ state }) => state.health?.problems ?? [])),
  }
}

export const revised = (before: HealthRecord, after: HealthRecord): HealthRecord =>
  isSameWhenStored(before, after) ? before : { ...after, revision: (before.revision ?? 0) + 1 }
