import { LABEL_CONTROLLER } from '../api/names.ts'
import type { DrainSpec } from '../api/plan/plan.ts'
import { durationToMs, parseDuration } from '../kube/objects/duration.ts'
import {
  addRequirements,
  compileLabelSelector,
  EVERYTHING,
  makeRequirement,
  type SelectorResult,
} from '../kube/objects/selector.ts'

/**
 * Selects the pods to drain: those that match the Plan's podSelector, but never a pod with label
 * `upgrade.cattle.io/controller`.
 */
export function drainSelector(drain: DrainSpec): SelectorResult {
  const own =
    drain.podSelector === undefined
      ? { is: 'Ok' as const, selector: EVERYTHING }
      : compileLabelSelector(drain.podSelector)
  if (own.is === 'Failed') return own
  const spared = makeRequirement(LABEL_CONTROLLER, '!', [])
  return spared.is === 'Ok'
    ? { is: 'Ok', selector: addRequirements(own.selector, spared.requirement) }
    : spared
}

/**
 * Returns whether pods with emptyDir volumes are evicted: yes, unless one of the two fields is
 * false.
 */
export function deletesLocalData(drain: DrainSpec): boolean {
  return drain.deleteEmptydirData !== false && drain.deleteLocalData !== false
}

/**
 * Returns how long a drain may take, in milliseconds; undefined for no limit. A plain number is in
 * nanoseconds, also as text.
 */
export function drainTimeoutMs(
  drain: DrainSpec,
):
  | { readonly is: 'Ok'; readonly ms: number | undefined }
  | { readonly is: 'Failed'; readonly error: string } {
  const { timeout } = drain
  if (timeout === undefined) return { is: 'Ok', ms: undefined }
  const text = String(timeout)
  const parsed = /^-?\d+$/.test(text)
    ? { is: 'Ok' as const, ns: BigInt(text) }
    : parseDuration(text)
  if (parsed.is === 'Failed') return { is: 'Failed', error: `spec.drain.timeout: ${parsed.error}` }
  if (parsed.ns < 0n) return { is: 'Failed', error: 'spec.drain.timeout is negative' }
  return { is: 'Ok', ms: parsed.ns === 0n ? undefined : durationToMs(parsed.ns) }
}

/**
 * Returns the seconds that an evicted pod gets to terminate; undefined for its own
 * `terminationGracePeriodSeconds`.
 */
export function evictionGraceSeconds(drain: DrainSpec): number | undefined {
  return drain.gracePeriod === undefined || drain.gracePeriod < 0 ? undefined : drain.gracePeriod
}
