/**
 * When a policy allows upgrades to start: windows that cron expressions open, and exclusions that
 * override them.
 */
import type { ExclusionSpec, WindowSpec } from '../../api/policy/policy.ts'
import { type Fault, faultAt, faultText, useValue } from '../../api/schema/fault.ts'
import { suggestCron, suggestZone } from '../../api/schema/suggest-schedule.ts'
import { type Cron, lastOccurrence, nextOccurrence, parseCron } from '../../kube/objects/cron.ts'
import { withStandardNames } from '../../kube/objects/cron-names.ts'
import { loadZone, type Zone } from '../../kube/objects/zone.ts'
import { findZoneName } from '../../kube/objects/zone-names.ts'

export interface Calendar {
  readonly windows: readonly {
    readonly cron: Cron
    readonly zone: Zone
    readonly durationMs: number
  }[]
  readonly exclusions: readonly ExclusionSpec[]
}

export type CalendarResult =
  | { readonly is: 'Ok'; readonly calendar: Calendar }
  | { readonly is: 'Failed'; readonly error: string }

export type Opening =
  | { readonly is: 'Open' }
  /** `opensAt` is undefined when no next opening is found. */
  | {
      readonly is: 'Closed'
      readonly exclusion: ExclusionSpec | undefined
      readonly opensAt: number | undefined
    }

const WEEK_MS = 7 * 86_400_000

/** How many consecutive windows and exclusions are searched for the next opening. */
const MAX_STEPS = 1000

export function readCalendar(
  windows: readonly WindowSpec[],
  exclusions: readonly ExclusionSpec[],
): CalendarResult {
  const read: { cron: Cron; zone: Zone; durationMs: number }[] = []
  for (const [index, window] of windows.entries()) {
    const [cron, zone] = [cronOf(window.start), zoneOf(window.timeZone)]
    if (cron.is === 'Failed' || zone.is === 'Failed' || !isValidLength(window.durationMs))
      return { is: 'Failed', error: windowFaults(window, index).map(faultText).join(', ') }
    read.push({ cron: cron.cron, zone: zone.zone, durationMs: window.durationMs })
  }
  return { is: 'Ok', calendar: { windows: read, exclusions } }
}

const cronOf = (start: string) => parseCron(withStandardNames(start))

const zoneOf = (name: string) => loadZone(findZoneName(name) ?? name)

const isValidLength = (durationMs: number): boolean => durationMs > 0 && durationMs <= WEEK_MS

/** Checks the given fields of the window at that index of `spec.windows`. */
export function windowFaults(
  { start = '@daily', timeZone = 'UTC', durationMs = WEEK_MS }: Partial<WindowSpec>,
  index: number,
): readonly Fault[] {
  const [cron, zone] = [cronOf(start), zoneOf(timeZone)]
  const fault = (field: string, problem: string, fix?: string): readonly Fault[] => [
    faultAt(['spec', 'windows', index, field], problem, fix),
  ]
  return [
    ...(cron.is === 'Ok' ? [] : fault('start', cron.error, cronFix(start))),
    ...(zone.is === 'Ok' ? [] : fault('timeZone', zone.error, useValue(suggestZone(timeZone)))),
    ...(isValidLength(durationMs)
      ? []
      : fault('duration', 'must be greater than 0 and at most 168h')),
  ]
}

function cronFix(start: string): string | undefined {
  const [, zone, rest = ''] = /^(?:CRON_)?TZ=(\S+) (.+)$/.exec(start) ?? []
  return zone === undefined
    ? useValue(suggestCron(start))
    : `${useValue(rest.trim())}, and set timeZone to ${JSON.stringify(zone)}`
}

/** Whether an upgrade may start at that time and, if not, when next. */
export function opening(calendar: Calendar, nowMs: number): Opening {
  const exclusion = excluding(calendar, nowMs)
  if (exclusion === undefined && isOpen(calendar, nowMs)) return { is: 'Open' }
  return { is: 'Closed', exclusion, opensAt: nextOpen(calendar, nowMs) }
}

/** When an open calendar closes. Undefined when no end is found. */
export function calendarClosing(calendar: Calendar, fromMs: number): number | undefined {
  const known = closingCache.get(calendar)
  if (known !== undefined && known.from <= fromMs && fromMs < known.to) return known.closes
  const closes = closesAt(calendar, fromMs)
  closingCache.set(calendar, { from: fromMs, to: closes ?? fromMs + CACHE_MS, closes })
  return closes
}

/** The last result for each calendar, because every reconcile needs it. */
const closingCache = new WeakMap<
  Calendar,
  { readonly from: number; readonly to: number; readonly closes: number | undefined }
>()

/** How long a result without an end is reused. */
const CACHE_MS = 600_000

/** How many consecutive windows without a gap are searched for the end. */
const MAX_FOLLOWING = 100

function closesAt(calendar: Calendar, fromMs: number): number | undefined {
  const excluded = calendar.exclusions
    .map((exclusion) => exclusion.fromMs)
    .filter((from) => from > fromMs)
  const before = excluded.length === 0 ? Number.POSITIVE_INFINITY : Math.min(...excluded)
  let at = calendar.windows.length === 0 ? before : fromMs
  for (let step = 0; step < MAX_FOLLOWING && at < before; step++) {
    // Windows that overlap, or start when another ends, count as one.
    const ends = calendar.windows.flatMap(({ cron, zone, durationMs }) => {
      const start = lastOccurrence(cron, zone, at, durationMs - 1)
      return start === undefined ? [] : [start + durationMs]
    })
    if (ends.length === 0) return at
    at = Math.max(...ends)
  }
  return Number.isFinite(before) ? before : undefined
}

export function nextOpen(calendar: Calendar, nowMs: number): number | undefined {
  let at = nowMs
  for (let step = 0; step < MAX_STEPS; step++) {
    const exclusion = excluding(calendar, at)
    if (exclusion !== undefined) {
      at = exclusion.toMs
      continue
    }
    if (isOpen(calendar, at)) return at
    const starts = calendar.windows
      .map(({ cron, zone }) => nextOccurrence(cron, zone, at))
      .filter((start) => start !== undefined)
    if (starts.length === 0) return undefined
    at = Math.min(...starts)
  }
  return undefined
}

function excluding({ exclusions }: Calendar, at: number): ExclusionSpec | undefined {
  return exclusions.find(({ fromMs, toMs }) => fromMs <= at && at < toMs)
}

/** The end is not part of the window: [occurrence, occurrence + duration). */
function isOpen({ windows }: Calendar, at: number): boolean {
  return (
    windows.length === 0 ||
    windows.some(
      ({ cron, zone, durationMs }) => lastOccurrence(cron, zone, at, durationMs - 1) !== undefined,
    )
  )
}
