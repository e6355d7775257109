/**
 * What is stored about the cluster's health. Each Plan that watches keeps a copy in its
 * state, so that any Plan can be deleted. The newest copy counts.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  asStored,
  HEALTH_RECORD_KEYS,
  type HealthRecord,
  type HealthState,
} from '../../api/state/plan-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { shortened } from './ids.ts'
import { unwatchedAndDown } from './unwatched.ts'
import { addOnWatchersOf, kubernetesPlansOf, watchersOf } from './watch.ts'

/** Longest list of objects in the Plan's state. */
export const MAX_LISTED = 40

export const listed = (ids: readonly string[]): string[] | undefined =>
  ids.length === 0 ? undefined : [...new Set(ids)].slice(0, MAX_LISTED)

/** Ignores the order of keys, and undefined members. */
export const isSameWhenStored = (a: unknown, b: unknown): boolean =>
  // Each reconcile asks, and the texts are usually equal.
  JSON.stringify(a) === JSON.stringify(b) || isDeepStrictEqual(asStored(a), asStored(b))

/** Names every member, so that spreading the result replaces an earlier copy. */
export const copyOf = (record: HealthRecord): HealthRecord =>
  Object.fromEntries(HEALTH_RECORD_KEYS.map((key) => [key, record[key]]))

const newestFirst = (a: HealthState, b: HealthState): number =>
  (b.round ?? 0) - (a.round ?? 0) || (b.revision ?? 0) - (a.revision ?? 0)

export function storedRecord(reconcile: Reconcile): HealthRecord {
  const [newest] = [...reconcile.rollouts.values()]
    .flatMap(({ state }) => state.health ?? [])
    .toSorted(newestFirst)
  if (newest?.round === undefined) return copyOf(mergedFromPlans(reconcile))
  // Release `eb3e889a` stored no workloads, and did not mark a baseline that older roles had limited.
  const isUnmarked = newest.refused === true && newest.workloadsBefore === undefined
  return copyOf(
    isUnmarked ? { ...newest, partialBaseline: newest.partialBaseline ?? true } : newest,
  )
}

/** Release `cbab0bd6` stored a separate health for each Plan, and read only kube-system. */
function mergedFromPlans(reconcile: Reconcile): HealthRecord {
  const watching = watchersOf(reconcile).map(({ rollout }) => rollout)
  const [latest] = addOnWatchersOf(reconcile)
    .flatMap(({ watch }) => (watch.baseline === undefined ? [] : watch))
    .toSorted((a, b) => b.activeAt - a.activeAt)
  const offline = watching.flatMap(({ state }) => state.soak?.offline ?? [])
  const began = watchersOf(reconcile).map(({ watch }) => Math.min(watch.since, watch.activeAt))
  const reporting = watching.length > 0 ? watching : kubernetesPlansOf(reconcile)
  return {
    round: 0,
    revision: 1,
    phase: latest === undefined ? 'Starting' : 'Active',
    beganAt: latest?.activeAt,
    baseline: latest?.baseline,
    partialBaseline: latest && true,
    late: latest?.late,
    offline: listed([
      ...offline.map((name) => shortened(`Node/${name}`)),
      ...unwatchedAndDown(watching, reconcile),
    ]),
    offlineAt: began.length === 0 ? undefined : Math.min(...began),
    problems: listed(reporting.flatMap(({ state }) => state.health?.problems ?? [])),
  }
}

export const revised = (before: HealthRecord, after: HealthRecord): HealthRecord =>
  isSameWhenStored(before, after) ? before : { ...after, revision: (before.revision ?? 0) + 1 }
