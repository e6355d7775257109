/**
 * When upgrades of a Plan may start, and for how long: its own window combined with the calendar of
 * its policy.
 */
import * as window from '../../suc/window.ts'
import type { TimeWindowSpec } from '../../api/plan/plan.ts'
import { type Calendar, calendarClosing, nextOpen, opening } from './calendar.ts'

/** `until` is undefined when no end is found. */
export interface Open {
  readonly at: number
  readonly until: number | undefined
}

/** The Plan's window, or the policy's calendar. */
interface Part {
  readonly isOpen: (at: number) => boolean
  readonly opens: (from: number) => number | undefined
  readonly closes: (from: number) => number | undefined
}

/** How many openings are searched for one that is long enough: a year of weekly windows. */
const MAX_OPENINGS = 60

/** How often to search for a time at which all parts are open. */
const MAX_TRIES = 60

export interface Openings {
  readonly parts: readonly Part[]
  /**
   * The objects that the parts were built from. They stay the same until they are edited, so they
   * serve as a cache key.
   */
  readonly from: readonly [TimeWindowSpec | undefined, Calendar | undefined]
}

/**
 * Undefined when upgrades may start at any time. An invalid window is ignored here, because it
 * already blocks the Plan.
 */
export function openingsOf(
  spec: TimeWindowSpec | undefined,
  calendar: Calendar | undefined,
): Openings | undefined {
  const parsed = spec === undefined ? undefined : window.parseWindow(spec)
  const parts = [
    ...(parsed?.is === 'Ok' ? [ofWindow(parsed.window)] : []),
    ...(calendar === undefined ? [] : [ofCalendar(calendar)]),
  ]
  return parts.length === 0 ? undefined : { parts, from: [spec, calendar] }
}

const ofWindow = (planWindow: window.Window): Part => ({
  isOpen: (at) => window.isInside(planWindow, at),
  opens: (from) => window.nextOpening(planWindow, from),
  closes: (from) => window.closing(planWindow, from),
})

const ofCalendar = (calendar: Calendar): Part => ({
  isOpen: (at) => opening(calendar, at).is === 'Open',
  opens: (from) => nextOpen(calendar, from),
  closes: (from) => calendarClosing(calendar, from),
})

/** The opening at that time, or the next one; undefined if there is none. */
export function openingFrom({ parts }: Pick<Openings, 'parts'>, fromMs: number): Open | undefined {
  let at = fromMs
  for (let step = 0; step < MAX_TRIES; step++) {
    const opens: number[] = []
    for (const part of parts) {
      const next = part.isOpen(at) ? at : part.opens(at)
      if (next === undefined) return undefined
      opens.push(next)
    }
    const latest = Math.max(at, ...opens)
    if (latest === at) {
      const closes = parts.map((part) => part.closes(at)).filter((close) => close !== undefined)
      return { at, until: closes.length === 0 ? undefined : Math.min(...closes) }
    }
    at = latest
  }
  return undefined
}

interface CachedOpening {
  readonly from: Openings['from']
  readonly fromMs: number
  readonly leadMs: number
  readonly open: Open | undefined
}

/**
 * The last result for each calendar or window. Every reconcile needs it, and a search can be long.
 */
const cache = new WeakMap<object, CachedOpening>()

/** How long the result "no opening" is reused. */
const CACHE_MS = 600_000

/** The first opening from that time on with at least `leadMs` left; undefined if there is none. */
export function firstLongEnoughOpening(
  openings: Openings,
  fromMs: number,
  leadMs: number,
): Open | undefined {
  const key = openings.from[1] ?? openings.from[0] ?? openings
  const last = cache.get(key)
  const same =
    last?.leadMs === leadMs &&
    last.from[0] === openings.from[0] &&
    last.from[1] === openings.from[1]
  // Until that opening starts, all other openings and their remainders are too short.
  if (same && last.fromMs <= fromMs && fromMs <= (last.open?.at ?? last.fromMs + CACHE_MS))
    return last.open
  const open = search(openings, fromMs, leadMs)
  cache.set(key, { from: openings.from, fromMs, leadMs, open })
  return open
}

function search(
  openings: Pick<Openings, 'parts'>,
  fromMs: number,
  leadMs: number,
): Open | undefined {
  let from = fromMs
  for (let step = 0; step < MAX_OPENINGS; step++) {
    const found = openingFrom(openings, from)
    if (found === undefined || found.until === undefined || found.until - found.at >= leadMs)
      return found
    from = found.until
  }
  return undefined
}

/**
 * Returns true when no window, or series of windows without a gap, is ever open for `leadMs`.
 * Exclusions are ignored.
 */
export function fitsNoWindow({ windows }: Calendar, leadMs: number): boolean {
  if (windows.length === 0 || windows.some(({ durationMs }) => durationMs >= leadMs)) return false
  return (
    search({ parts: [ofCalendar({ windows, exclusions: [] })] }, Date.UTC(2026, 0, 1), leadMs) ===
    undefined
  )
}
