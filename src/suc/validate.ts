/** Validates Plans like SUC, with the same messages. */
import type { DrainSpec, Plan, PlanSpec, TimeWindowSpec } from '../api/plan/plan.ts'
import { type Fault, selectorFaults, useValue } from '../api/schema/fault.ts'
import { suggestDays, suggestTimeOfDay, suggestZone } from '../api/schema/suggest-schedule.ts'
import { parseDuration } from '../kube/objects/duration.ts'
import { compileLabelSelector } from '../kube/objects/selector.ts'
import { parseWindow } from './window.ts'

/**
 * Returns SUC's message for condition Validated (False, reason Error), or undefined when the Plan
 * is valid. Only the first fault is reported, in SUC's order: the two delete fields (both set, even
 * to false), podSelector, window, delay, then all missing Secrets at once. Secrets with
 * `ignoreUpdates` may be missing.
 */
export function validatePlan(
  plan: Plan,
  secretExists: (name: string) => boolean,
): string | undefined {
  return specFaults(plan.spec)[0]?.message ?? missingSecrets(plan, secretExists)
}

/** Checks everything that needs only the Plan, in SUC's order and with SUC's messages. */
export function specFaults(spec: Partial<PlanSpec>): readonly Fault[] {
  const delay = parseDuration(spec.postCompleteDelay ?? '0')
  return [
    ...drainFaults(spec.drain ?? {}),
    ...(spec.window === undefined ? [] : windowFaults(spec.window)),
    ...(delay.is === 'Ok' && delay.ns < 0n
      ? [{ path: ['spec', 'postCompleteDelay'], message: 'spec.postCompleteDelay is negative' }]
      : []),
  ]
}

function drainFaults(drain: DrainSpec): readonly Fault[] {
  const faults: Fault[] = []
  if (drain.deleteEmptydirData !== undefined && drain.deleteLocalData !== undefined)
    faults.push({
      path: ['spec', 'drain', 'deleteLocalData'],
      message: 'spec.drain cannot specify both deleteEmptydirData and deleteLocalData',
    })
  const selector = compileLabelSelector(drain.podSelector)
  if (selector.is === 'Failed')
    for (const fault of selectorFaults(['spec', 'drain', 'podSelector'], drain.podSelector))
      faults.push({ ...fault, message: selector.error })
  return faults
}

/** Checks each field in a window whose other fields are valid. */
function windowFaults(window: TimeWindowSpec): readonly Fault[] {
  if (parseWindow(window).is === 'Ok') return []
  return (['days', 'timeZone', 'startTime', 'endTime'] as const).flatMap((field) => {
    const parsed = parseWindow({ startTime: '0', endTime: '0', [field]: window[field] })
    if (parsed.is === 'Ok') return []
    const fix = windowFix(field, window[field] ?? '')
    return [{ path: ['spec', 'window', field], message: parsed.error, fix }]
  })
}

/** Returns the form that SUC reads for the value of a field of `spec.window`. */
export function windowFix(
  field: keyof TimeWindowSpec,
  value: string | number | readonly unknown[],
): string | undefined {
  if (field === 'days') return useValue(suggestDays(String(value)))
  if (field === 'timeZone') return useValue(suggestZone(String(value)))
  const time = suggestTimeOfDay(typeof value === 'number' ? value : String(value))
  // A window that ends at 00:00 spans midnight, and would also open for that one second.
  return useValue(field === 'endTime' && time === '00:00' ? '23:59:59' : time)
}

function missingSecrets(
  { spec }: Plan,
  secretExists: (name: string) => boolean,
): string | undefined {
  const missing = (spec.secrets ?? []).filter(
    (secret) => secret.ignoreUpdates !== true && !secretExists(secret.name),
  )
  return missing.length === 0
    ? undefined
    : missing.map(({ name }) => `secrets "${name}" not found`).join(', ')
}
