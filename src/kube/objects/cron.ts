/**
 * Cron expressions that mean what they mean as the schedule of a CronJob, whose library is
 * github.com/robfig/cron/v3. In addition, `SAT#2` is the second Saturday of a month, and days of
 * the week run from 0 to 7 as in crontab(5): `7` is Sunday, and so `5/2` includes Sunday.
 */
import { instantOf, type LocalDay, localDay, plusDays, type Zone } from './zone.ts'

export interface Cron {
  readonly minutes: readonly number[]
  readonly hours: readonly number[]
  readonly matches: (day: LocalDay) => boolean
  /**
   * Set if an earlier release matched fewer days. Says which days match now, and how to write that
   * unambiguously.
   */
  readonly widened: string | undefined
}

export type CronResult =
  | { readonly is: 'Ok'; readonly cron: Cron }
  | { readonly is: 'Failed'; readonly error: string }

const MONTHS = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC']

const DAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT']

const SHORTHANDS = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * SUN'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
])

/** `SAT#2`. Only with names, because in other programs 6 is Friday. */
const NTH_DAY = /^(?:SUN|MON|TUE|WED|THU|FRI|SAT)#[1-5]$/i

/** Enough to find 29 February, which occurs at least once in eight years, even around 2100. */
const SEARCH_DAYS = 8 * 366

export function parseCron(text: string): CronResult {
  const refuse = (why: string): CronResult => ({
    is: 'Failed',
    error: `cron expression ${JSON.stringify(text)}${why}`,
  })
  const fields = (SHORTHANDS.get(text) ?? text).trim().split(/\s+/)
  if (fields.length !== 5)
    return refuse(
      ` must have five fields, such as 0 22 * * SAT, or be one of ${[...SHORTHANDS.keys()].join(', ')}`,
    )
  const [minute = '', hour = '', dayOfMonth = '', month = '', dayOfWeek = ''] = fields
  const nth = dayOfWeek.split(',').filter((item) => NTH_DAY.test(item))
  const weekly = dayOfWeek.split(',').filter((item) => !nth.includes(item))
  const parts = {
    minute: parseField(minute, 0, 59),
    hour: parseField(hour, 0, 23),
    'day of month': parseField(dayOfMonth, 1, 31),
    month: parseField(month, 1, 12, MONTHS),
    'day of week': parseField(weekly.join(','), 0, 7, DAYS),
  }
  for (const [name, part] of Object.entries(parts))
    if (typeof part === 'string') return refuse(`: ${name} ${part}`)
  const read = parts as Record<keyof typeof parts, Field>
  const weekdays = new Set(read['day of week'].values.map((day) => day % 7))
  const nthDays = new Set(nth.map((item) => item.toUpperCase()))
  // If both the day of the month and the day of the week are restricted, a day needs to match only
  // one of them.
  const either = !read['day of month'].any && !read['day of week'].any
  const matches = (day: LocalDay): boolean => {
    if (!read.month.values.includes(day.month)) return false
    const byMonth = read['day of month'].values.includes(day.day)
    const byWeek =
      weekdays.has(day.weekday) || nthDays.has(`${DAYS[day.weekday]}#${Math.ceil(day.day / 7)}`)
    return either ? byMonth || byWeek : byMonth && byWeek
  }
  // The first release required both fields to match if one began with `*`. It did not accept
  // `SAT#2`.
  const neededBoth = (dayOfMonth.startsWith('*') || dayOfWeek.startsWith('*')) && nth.length === 0
  const everyDay = read['day of month'].values.length === 31 && weekdays.size === 7
  const widened =
    either && neededBoth && !everyDay
      ? EITHER_DAY
      : stepAddsSunday(weekly.join(','), weekdays)
        ? STEP_TO_SUNDAY
        : undefined
  return {
    is: 'Ok',
    cron: { minutes: read.minute.values, hours: read.hour.values, matches, widened },
  }
}

const EITHER_DAY =
  'the window now opens when either the day of the month or the day of the week matches, not ' +
  'only when both match. If you intend that, replace the * in a value like */2 with a range, ' +
  'such as 1-31/2'

const STEP_TO_SUNDAY =
  'the step (/N) in the day-of-week field now also matches day 7, which is Sunday. ' +
  'List the days instead, such as FRI,SUN'

/**
 * The second release ended the week at 6: it refused an explicit 7, and read `5/2` as Friday only.
 */
function stepAddsSunday(dayOfWeek: string, weekdays: ReadonlySet<number>): boolean {
  const before = parseField(dayOfWeek, 0, 6, DAYS)
  return typeof before !== 'string' && weekdays.has(0) && !before.values.includes(0)
}

/** Returns the last occurrence at or before `atMs`, at most `withinMs` earlier. */
export function lastOccurrence(
  cron: Cron,
  zone: Zone,
  atMs: number,
  withinMs: number,
): number | undefined {
  const days = Math.ceil(withinMs / 86_400_000) + 1
  const today = localDay(zone, atMs)
  for (let back = 0; back <= days; back++) {
    const found = occurrences(cron, zone, plusDays(today, -back), atMs - withinMs, atMs)
    if (found.length > 0) return Math.max(...found)
  }
  return undefined
}

/** Returns the first occurrence after `afterMs`; undefined if there is none within eight years. */
export function nextOccurrence(cron: Cron, zone: Zone, afterMs: number): number | undefined {
  const today = localDay(zone, afterMs)
  for (let ahead = 0; ahead <= SEARCH_DAYS; ahead++) {
    const [found] = occurrences(
      cron,
      zone,
      plusDays(today, ahead),
      afterMs + 1,
      Number.POSITIVE_INFINITY,
    )
    if (found !== undefined) return found
  }
  return undefined
}

/** More than clocks are ever put forward or back at once. */
const SHIFT_MS = 4 * 3_600_000

/**
 * Returns the occurrences of a day that lie within the span, in order; if the span has
 * no end, only the first few. To save time, hours far outside the span are skipped.
 */
function occurrences(
  cron: Cron,
  zone: Zone,
  day: LocalDay,
  fromMs: number,
  toMs: number,
): readonly number[] {
  if (!cron.matches(day)) return []
  const begin = instantOf(zone, day, 0)
  const found: number[] = []
  for (const hour of cron.hours) {
    const about = begin + hour * 3_600_000
    if (about + 3_600_000 + SHIFT_MS < fromMs) continue
    if (
      about - SHIFT_MS > toMs ||
      (!Number.isFinite(toMs) && about - SHIFT_MS > (found[0] ?? toMs))
    )
      break
    for (const at of occurrencesInHour(cron, zone, day, hour))
      if (at >= fromMs && at <= toMs) found.push(at)
    found.sort((a, b) => a - b)
  }
  return found
}

/**
 * In an hour without a clock change, the instants follow from the minutes, so only the first and
 * the last are looked up.
 */
function occurrencesInHour(
  { minutes }: Cron,
  zone: Zone,
  day: LocalDay,
  hour: number,
): readonly number[] {
  const [first, last] = [
    instantOf(zone, day, hour * 3600),
    instantOf(zone, day, hour * 3600 + 3540),
  ]
  if (last - first === 3_540_000) return minutes.map((minute) => first + minute * 60_000)
  return minutes.map((minute) => instantOf(zone, day, hour * 3600 + minute * 60))
}

interface Field {
  readonly values: readonly number[]
  /**
   * Whether it has a `*` or `?` without a step. With a step above 1, a field counts as restricted.
   */
  readonly any: boolean
}

/**
 * Returns a field, or a message that says what is wrong with it. Reads what the library reads, such
 * as `1,,2` and `*-5`.
 */
function parseField(
  text: string,
  min: number,
  max: number,
  names: readonly string[] = [],
): Field | string {
  const values = new Set<number>()
  let any = false
  for (const item of text.split(',').filter((part) => part !== '')) {
    const [range = '', stepText, ...moreSteps] = item.split('/')
    const [firstText = '', lastText, ...moreEnds] = range.split('-')
    const star = firstText === '*' || firstText === '?'
    const step = stepText === undefined ? 1 : numberOf(stepText)
    const first = star ? min : valueOf(firstText, names, min)
    // `5/15` means every 15 from 5 on.
    const last =
      star || (lastText === undefined && stepText !== undefined)
        ? max
        : valueOf(lastText ?? firstText, names, min)
    if (
      first === undefined ||
      last === undefined ||
      step === undefined ||
      moreSteps.length > 0 ||
      (!star && moreEnds.length > 0)
    )
      return `${JSON.stringify(item)} is not a valid value, range or step`
    if (step === 0) return `${JSON.stringify(item)} must have a step of at least 1`
    if (first < min || first > max || last > max)
      return `${JSON.stringify(item)} must be between ${min} and ${max}`
    if (first > last)
      return `${JSON.stringify(item)} is a range whose start is greater than its end`
    for (let value = first; value <= last; value += step) values.add(value)
    any ||= star && step === 1
  }
  return { values: [...values].toSorted((a, b) => a - b), any }
}

/** The names of a field count from its least value. */
function valueOf(text: string, names: readonly string[], min: number): number | undefined {
  const index = names.indexOf(text.toUpperCase())
  return index === -1 ? numberOf(text) : index + min
}

function numberOf(text: string): number | undefined {
  return /^\+?[0-9]+$/.test(text) ? Number(text) : undefined
}
