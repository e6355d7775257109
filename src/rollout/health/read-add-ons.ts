/** Requests the charts and workloads, once for all Plans. */
import type { HealthRecord } from '../../api/state/plan-state.ts'
import type { AddOnQuery, AddOnReport } from '../reconcile/add-ons.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { parseID } from './ids.ts'
import { addedNamespaces } from './watch.ts'

export const ADD_ON_POLL_MS = {
  awaited: 5_000,
  rollout: 30_000,
  soak: 120_000,
  idle: 600_000,
} as const

/** How long the cluster is observed after the last node of an upgrade or a step. */
export const OBSERVE_MS = ADD_ON_POLL_MS.rollout + 5_000

/** A read that takes more requests is repeated less often. */
const REQUESTS_PER_POLL = 4

/** A result is outdated when the next one is this late. */
const LATE_MS = 60_000

/** How long reads may fail before the health is unknown. An API server restarts in less. */
const UNREADABLE_MS = 300_000

export type ReadAddOns = AddOnReport & { readonly is: 'Read'; readonly at: number }

export type AddOns =
  | ReadAddOns
  | { readonly is: 'Refused'; readonly why: string }
  /** `Failing` becomes `Unreadable` when it lasts. */
  | { readonly is: 'NotNeeded' | 'Awaited' | 'Failing' | 'Unreadable' }

/** What the wait for a release's charts needs from the reads. */
export interface ChartReadNeeds extends Pick<AddOnQuery, 'appliedSince'> {
  /** A monotonic time at which a read should begin. */
  readonly neededAt?: number
}

export function readAddOns(
  pollMs: number,
  { phase, baseline = {}, failedCharts }: HealthRecord,
  reconcile: Reconcile,
  { neededAt, appliedSince }: ChartReadNeeds = {},
): AddOns {
  const isForBaseline = phase === 'Starting'
  const lacksPods = isForBaseline && lastAddOnReport(reconcile)?.crashLoops === 'NotRead'
  const maxAgeMs = lacksPods ? 0 : intervalOf(pollMs, neededAt, reconcile)
  const answer = reconcile.ask('addOns', '', maxAgeMs, {
    namespaces: addedNamespaces(reconcile),
    isForBaseline,
    alreadyDown: Object.keys(baseline),
    failedCharts,
    appliedSince,
  })
  if (lacksPods) return { is: 'Awaited' }
  if (answer?.is === 'Ok' && reconcile.now.mono - answer.at <= maxAgeMs + LATE_MS) {
    const { value, at } = answer
    return 'refused' in value ? { is: 'Refused', why: value.refused } : { is: 'Read', at, ...value }
  }
  if (reconcile.timers.keepAndCheckElapsed('addOnsUnreadable', 'cluster', UNREADABLE_MS))
    return { is: 'Unreadable' }
  return { is: answer?.is === 'Failed' ? 'Failing' : 'Awaited' }
}

/** Whatever its age, and without asking for another. */
export function lastAddOnReport(reconcile: Reconcile): AddOnReport | undefined {
  const answer = reconcile.answer('addOns', '')
  return answer?.is !== 'Ok' || 'refused' in answer.value ? undefined : answer.value
}

function intervalOf(pollMs: number, neededAt: number | undefined, reconcile: Reconcile): number {
  const last = reconcile.answer('addOns', '')
  if (last?.is !== 'Ok') return pollMs
  if ('refused' in last.value) return ADD_ON_POLL_MS.idle
  const polls = Math.ceil((last.value.requests ?? 0) / REQUESTS_PER_POLL)
  const intervalMs = Math.max(pollMs, polls * Math.min(pollMs, ADD_ON_POLL_MS.rollout))
  // A read just before that time would be wasted.
  const gapMs = Math.ceil((neededAt ?? last.at) - last.at)
  return gapMs > 0 && gapMs < 2 * intervalMs ? gapMs : intervalMs
}

export const isPending = ({ is }: AddOns): boolean => is === 'Awaited' || is === 'Failing'

/** Returns true when the report would show a fault of this chart or workload. */
export function includes({ unread = [] }: AddOnReport, id: string): boolean {
  const { kind, namespace } = parseID(id)
  return unread.every((gap) => gap.kind !== kind || gap.except.includes(namespace))
}
