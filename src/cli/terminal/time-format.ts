/** Formats times and durations in the user's time zone. */
import { getOrSet } from '../../base/cached.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS

export interface TimeFormat {
  /** `22:00` within half a day, `Sat 22:00` in the next days, otherwise `12 Dec 22:00`. */
  clock(at: number): string
  /** ` UTC` when that is the reader's time zone, as it is in a pod; otherwise empty. */
  readonly zone: string
  /** Formats the RFC 3339 timestamps within a text as `clock` does. */
  local(text: string): string
}

type Formatters = Readonly<Record<'time' | 'weekday' | 'day', Intl.DateTimeFormat>>

/** A formatter is slow to create, and a watch formats times at each poll. */
const formattersByZone = new Map<string | undefined, Formatters>()

function createFormatters(timeZone: string | undefined): Formatters {
  const format = (options: Intl.DateTimeFormatOptions) =>
    new Intl.DateTimeFormat('en-GB', { ...options, timeZone })
  return {
    time: format({ hour: '2-digit', minute: '2-digit' }),
    weekday: format({ weekday: 'short' }),
    day: format({ day: 'numeric', month: 'short' }),
  }
}

/** @param timeZone defaults to that of the process */
export function timeFormatAt(now: number, timeZone?: string): TimeFormat {
  const { time, weekday, day } = getOrSet(formattersByZone, timeZone, () =>
    createFormatters(timeZone),
  )
  const clock = (at: number): string => {
    if (Math.abs(at - now) < DAY_MS / 2) return time.format(at)
    // Weekdays are used only for the future, so that last Saturday is not mistaken for the next.
    return `${(at > now && at - now < 6 * DAY_MS ? weekday : day).format(at)} ${time.format(at)}`
  }
  return {
    clock,
    zone: time.resolvedOptions().timeZone === 'UTC' ? ' UTC' : '',
    local: (text) => replaceTimes(text, clock),
  }
}

/** Not a part of a path, URL or name. */
const TIME_IN_PROSE = /(?<=^|[\s(])\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z(?![\w/-]|[.:]\w)/g

/** Formats the RFC 3339 timestamps within a text. */
export const replaceTimes = (text: string, format: (at: number) => string): string =>
  text.replace(TIME_IN_PROSE, (at) => (Number.isNaN(Date.parse(at)) ? at : format(Date.parse(at))))

/** `40 s`, `9 min`, `1 h 5 min`, `2 days 6 h`. */
export function formatSpan(ms: number): string {
  if (ms < MINUTE_MS) return `${Math.max(0, Math.floor(ms / 1000))} s`
  const minutes = Math.round(ms / MINUTE_MS)
  const hours = Math.floor(minutes / 60)
  const days = Math.floor(hours / 24)
  const parts =
    days > 0
      ? [[days, days === 1 ? 'day' : 'days'] as const, [hours % 24, 'h'] as const]
      : [[hours, 'h'] as const, [minutes % 60, 'min'] as const]
  return parts.flatMap(([count, unit]) => (count === 0 ? [] : [`${count} ${unit}`])).join(' ')
}
