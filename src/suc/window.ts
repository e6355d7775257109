/**
 * Evaluates `spec.window` like SUC v0.20, which uses the time windows of kured 1.13.1. The current
 * local day must be listed, even after midnight. A window that ends before it starts is extended by
 * 24 hours of absolute time, not by a calendar day.
 */
import type { TimeWindowSpec } from '../api/plan/plan.ts'
import { WEEKDAYS } from '../kube/objects/cron-names.ts'
import {
  dayStarts,
  instantOf,
  loadZone,
  localDay,
  plusDays,
  type Zone,
} from '../kube/objects/zone.ts'

/** A point in time to the nanosecond. */
export interface Instant {
  /** Milliseconds since the epoch. */
  readonly ms: number
  /** Nanoseconds past that millisecond, 0–999 999. Default 0. */
  readonly ns?: number
}

export interface Window {
  /** 0 is Sunday. When empty, the window never opens. */
  readonly days: ReadonlySet<number>
  /** Seconds since midnight. */
  readonly start: number
  readonly end: number
  /** The window starts later in the day than it ends. */
  readonly wraps: boolean
  readonly zone: Zone
}

export type WindowResult =
  | { readonly is: 'Ok'; readonly window: Window }
  | { readonly is: 'Failed'; readonly error: string }

const DAY_MS = 86_400_000

const LAST_NS = 999_999

/** Each weekday occurs twice in these days, in case a clock change affects its first window. */
const SEARCH_DAYS = 15

/** Parses a window. `error` is the message of the Plan's condition Validated. */
export function parseWindow(spec: TimeWindowSpec): WindowResult {
  const days = parseDays(spec.days ?? [])
  if (typeof days === 'string') return invalid(days)
  const zone = loadZone(spec.timeZone ?? '')
  if (zone.is === 'Failed') return invalid(zone.error)
  const start = parseTimeOfDay(spec.startTime ?? '')
  if (start === undefined) return invalid(`Invalid time format: ${spec.startTime ?? ''}`)
  const end = parseTimeOfDay(spec.endTime ?? '')
  if (end === undefined) return invalid(`Invalid time format: ${spec.endTime ?? ''}`)
  const wraps = start.second > end.second || (start.second === end.second && start.ns > end.ns)
  return {
    is: 'Ok',
    window: { days, start: start.second, end: end.second, wraps, zone: zone.zone },
  }
}

/**
 * Returns whether work may start at that instant. The last second of the window counts to its last
 * nanosecond.
 */
export function isInside(window: Window, at: number | Instant): boolean {
  const { ms, ns = 0 } = typeof at === 'number' ? { ms: at } : at
  const today = localDay(window.zone, ms)
  if (!window.days.has(today.weekday)) return false
  let start = instantOf(window.zone, today, window.start)
  let end = instantOf(window.zone, today, window.end) + 999
  if (window.wraps) {
    const beforeEnd = ms < end || (ms === end && ns < LAST_NS)
    if (beforeEnd) start -= DAY_MS
    else end += DAY_MS
  }
  return ms >= start && ms <= end
}

/**
 * Returns the first instant from `fromMs` on at which the window is open, in milliseconds;
 * undefined if there is none within two weeks.
 */
export function nextOpening(window: Window, fromMs: number): number | undefined {
  if (window.days.size === 0) return undefined
  if (isInside(window, fromMs)) return fromMs
  const today = localDay(window.zone, fromMs)
  for (let ahead = 0; ahead <= SEARCH_DAYS; ahead++) {
    const day = plusDays(today, ahead)
    if (!window.days.has(day.weekday)) continue
    const start = instantOf(window.zone, day, window.start)
    const candidates = [...dayStarts(window.zone, day), start, start - DAY_MS].filter(
      (at) => at > fromMs && isInside(window, at),
    )
    if (candidates.length > 0) return Math.min(...candidates)
  }
  return undefined
}

/**
 * Returns when a window that is open at `fromMs` closes, in milliseconds; undefined if it does not
 * within two weeks.
 */
export function closing(window: Window, fromMs: number): number | undefined {
  const today = localDay(window.zone, fromMs)
  const onDay = (ahead: number): number[] => {
    const day = plusDays(today, ahead)
    const end = instantOf(window.zone, day, window.end) + 1000
    const starts = [...dayStarts(window.zone, day), ...dayStarts(window.zone, plusDays(day, 1))]
    return [...starts, end, end + DAY_MS].filter((at) => at > fromMs && !isInside(window, at))
  }
  for (let ahead = 0; ahead <= SEARCH_DAYS; ahead++) {
    const closes = onDay(ahead)
    // After a clock change the next day's end may come before this day's end plus 24 hours.
    if (closes.length > 0) return Math.min(...closes, ...onDay(ahead + 1))
  }
  return undefined
}

/**
 * Returns a warning for an overnight window: as in SUC, its hours after midnight belong to the day
 * that begins there. Undefined for other windows, and when every day is listed.
 */
export function overnightWarning(spec: TimeWindowSpec): string | undefined {
  const parsed = parseWindow(spec)
  if (
    parsed.is === 'Failed' ||
    !parsed.window.wraps ||
    parsed.window.days.size === 0 ||
    parsed.window.days.size === WEEKDAYS.length
  )
    return undefined
  const { days } = parsed.window
  const open = WEEKDAYS.filter((_, day) => days.has(day)).join(', ')
  return (
    `spec.window spans midnight: as in SUC, on ${open} it is open from midnight to ` +
    `${spec.endTime} and from ${spec.startTime} to midnight, ` +
    'and it closes at midnight unless the next day is listed too'
  )
}

function invalid(cause: string): WindowResult {
  return { is: 'Failed', error: `spec.window is invalid, ${cause}` }
}

/**
 * Returns the set, or what is wrong. Names have two, three or all letters. Empty names are skipped.
 */
function parseDays(names: readonly string[]): ReadonlySet<number> | string {
  const days = new Set<number>()
  for (const name of names) {
    if (name === '') continue
    if (/^[+-]?\d{1,18}$/.test(name)) {
      const number = Number(name)
      if (number < 0 || number > 6) return `Invalid weekday, number out of range: ${name}`
      days.add(Math.abs(number))
      continue
    }
    const lower = name.toLowerCase()
    const day = WEEKDAYS.findIndex(
      (weekday) =>
        lower === weekday || lower === weekday.slice(0, 3) || lower === weekday.slice(0, 2),
    )
    if (day < 0) return `Invalid weekday: ${name}`
    days.add(day)
  }
  return days
}

interface TimeOfDay {
  readonly second: number
  /** Only needed to compare two times within one second; the window itself has whole seconds. */
  readonly ns: number
}

// Go's layouts 15:04, 15:04:05, 03:04pm, 15, 03pm and 3pm, and what `time.Parse` accepts besides:
// one digit for a 24-hour hour, a fraction after seconds, hour 00 before am and pm.
const TIME_24 = /^(\d{1,2})(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?)?$/

const TIME_12 = /^(?:(\d\d):(\d\d)|(\d{1,2}))(am|pm)$/

function parseTimeOfDay(text: string): TimeOfDay | undefined {
  const plain = TIME_24.exec(text)
  if (plain !== null) {
    const [, hour, minute = '0', second = '0', fraction = '0'] = plain
    return timeOfDay(
      Number(hour),
      Number(minute),
      Number(second),
      Number(fraction.slice(0, 9).padEnd(9, '0')),
    )
  }
  const half = TIME_12.exec(text)
  if (half === null) return undefined
  const [, clockHour, minute = '0', bareHour, suffix] = half
  const hour = Number(clockHour ?? bareHour)
  if (hour > 12) return undefined
  return timeOfDay((hour % 12) + (suffix === 'pm' ? 12 : 0), Number(minute), 0, 0)
}

function timeOfDay(
  hour: number,
  minute: number,
  second: number,
  ns: number,
): TimeOfDay | undefined {
  if (hour > 23 || minute > 59 || second > 59) return undefined
  return { second: hour * 3600 + minute * 60 + second, ns }
}
