/**
 * Guesses which time, day, zone or schedule someone meant by a value in another form. The result
 * only goes into messages. Each function returns undefined if it has no guess.
 */
import { parseCron } from '../../kube/objects/cron.ts'
import {
  cronName,
  indexOfName,
  namesBetween,
  WEEKDAYS,
  withStandardNames,
} from '../../kube/objects/cron-names.ts'
import { findZoneName, zoneNames } from '../../kube/objects/zone-names.ts'

/** Longer values are not guessed at, which bounds the time that the patterns take. */
const MAX_LENGTH = 100

/** Abbreviations that the time zone database lacks. Those with several meanings are left out. */
const ZONE_ABBREVIATIONS: Readonly<Record<string, string>> = {
  'Z UT': 'UTC',
  'CEST MEZ MESZ': 'Europe/Berlin',
  EEST: 'Europe/Helsinki',
  'ET EDT': 'America/New_York',
  'CT CDT': 'America/Chicago',
  'MT MDT': 'America/Denver',
  'PT PST PDT': 'America/Los_Angeles',
  JST: 'Asia/Tokyo',
  'AEST AEDT': 'Australia/Sydney',
}

/** `europe/berlin`, `Berlin`, `New York`, `CEST`, `UTC+2` */
export function suggestZone(text: string): string | undefined {
  const name = text.trim().replaceAll(' ', '_')
  const [, sign, hours] = /^(?:UTC|GMT)?_?([+-])0?(\d\d?)(?::?00)?$/i.exec(name) ?? []
  // The zones in Etc have the opposite sign, as in POSIX.
  if (sign !== undefined) return findZoneName(`Etc/GMT${sign === '+' ? '-' : '+'}${hours}`)
  const city = `/${name.split(/[/\\]/).at(-1)?.replaceAll('-', '_').toLowerCase()}`
  return (
    findZoneName(name) ??
    Object.entries(ZONE_ABBREVIATIONS).find(([short]) =>
      short.split(' ').includes(name.toUpperCase()),
    )?.[1] ??
    zoneNames().find((zone) => zone.toLowerCase().endsWith(city))
  )
}

const twoDigits = (number: number | string): string => String(number).padStart(2, '0')

/** `10 PM`, `9:30pm`, `22.00`, `2200`, `22h`, `midnight`. YAML reads `22.30` as a number. */
export function suggestTimeOfDay(value: string | number): string | undefined {
  const text = (typeof value === 'number' && value < 25 ? value.toFixed(2) : String(value))
    .trim()
    .toLowerCase()
  if (text === 'noon') return '12:00'
  if (text === 'midnight') return '00:00'
  const [, hours, minutes = '00', half] =
    /^(\d\d?)(?:[:.h]?(\d\d)(?::00)?)? ?(?:h|([ap])\.?m\.?)?$/.exec(text) ?? []
  if (hours === undefined || Number(minutes) > 59) return undefined
  if (Number(hours) > (half === undefined ? 24 : 12)) return undefined
  const hour = half === undefined ? Number(hours) : (Number(hours) % 12) + (half === 'p' ? 12 : 0)
  if (hour === 24) return minutes === '00' ? '23:59:59' : undefined
  return `${twoDigits(hour)}:${minutes}`
}

const DAY_GROUPS: readonly (readonly [RegExp, string])[] = [
  [/\bweekends?\b/g, 'sat-sun'],
  [/\b(?:week|work)days?\b/g, 'mon-fri'],
  [/^(?:\*|all|daily|every ?day)$/, 'mon-sun'],
]

/** `Saturday`, `SAT-SUN`, `sat, sun`, `weekdays`, `7`. Returns full names in lower case. */
export function suggestDays(text: string): readonly string[] | undefined {
  if (text.length > MAX_LENGTH) return undefined
  const items = DAY_GROUPS.reduce(
    (rest, [group, range]) => rest.replace(group, range),
    text.trim().toLowerCase(),
  )
    .replaceAll(/\s*(?:-|\u2013|\.\.|\bto\b)\s*/g, '-')
    .split(/(?:[\s,;/]|\band\b)+/)
  const days: string[] = []
  for (const item of items) {
    const [first = -1, last = first, ...more] = item.split('-').map(dayIndex)
    if (first === -1 || last === -1 || more.length > 0) return undefined
    days.push(...namesBetween(first, last, WEEKDAYS))
  }
  return [...new Set(days)]
}

function dayIndex(word: string): number {
  if (/^[0-7]$/.test(word)) return Number(word) % 7
  return word.length === 2
    ? WEEKDAYS.findIndex((day) => day.startsWith(word))
    : indexOfName(word.replace(/(?<=day)s$|\.$/, ''), WEEKDAYS)
}

/** `22:00`, `Saturday 10pm`, `daily`, `0 22 * * SAT, SUN`, `0 22 * * 5-1`, a field for seconds */
export function suggestCron(value: string): string | undefined {
  if (value.length > MAX_LENGTH) return undefined
  const text = value.trim().replaceAll(/\s*,\s*/g, ',')
  const fields = text.split(/\s+/)
  const guesses = [
    `@${text.toLowerCase().replace(/^@/, '')}`,
    text,
    withDays(fields.slice(0, 4).join(' '), fields.slice(4).join(' ')),
    // Programs with a field for seconds may count the days of the week from 1.
    fields.length === 6 && fields[0] === '0' && !/\d/.test(fields[5] ?? '')
      ? fields.slice(1).join(' ')
      : undefined,
    fromWords(text),
  ]
  return guesses.find(
    (guess) => guess !== undefined && parseCron(withStandardNames(guess)).is === 'Ok',
  )
}

function withDays(firstFields: string, days: string): string | undefined {
  const names = suggestDays(days)?.map(cronName)
  return names && `${firstFields} ${names.length === WEEKDAYS.length ? '*' : names.join(',')}`
}

function fromWords(text: string): string | undefined {
  const [time = ''] = /\d[\d:.h]*(?: ?[ap]m)?|midnight|noon/i.exec(text) ?? []
  const [hour, minute, second] = suggestTimeOfDay(time)?.split(':').map(Number) ?? []
  if (hour === undefined || second !== undefined) return undefined
  const days = text.replace(time, '').replaceAll(/\b(?:at|on|every(?! ?day))\b/gi, '')
  return /\d/.test(days) ? undefined : withDays(`${minute} ${hour} * *`, days.trim() || '*')
}

/**
 * `2026-12-18`, `2026-12-18 22:00`, `2026/12/18`, `18.12.2026`. A missing zone becomes `Z`. Dates
 * such as 01/02/2027 have two meanings, and get no guess.
 */
export function suggestInstant(value: string): string | undefined {
  if (value.length > MAX_LENGTH) return undefined
  const text = value.trim().replace(/^(\d\d?)\.(\d\d?)\.(\d{4})/, '$3-$2-$1')
  const [, year, month = '', day = '', time = '0:00', seconds = ':00', zone = 'Z'] =
    /^(\d{4})[-/.](\d\d?)[-/.](\d\d?)(?:[T ]+(\d\d?:\d\d)(:\d\d(?:\.\d+)?)?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/i.exec(
      text,
    ) ?? []
  if (year === undefined) return undefined
  const date = `${year}-${twoDigits(month)}-${twoDigits(day)}`
  const offset = /\d/.test(zone)
    ? `${zone.slice(0, 3)}:${zone.length > 3 ? zone.slice(-2) : '00'}`
    : 'Z'
  const local = `${date}T${time.padStart(5, '0')}${seconds}`
  // Date.parse turns February 30 into a day of March.
  const exists = new Date(`${local}Z`).toJSON()?.startsWith(local.slice(0, 19))
  return exists ? `${local}${offset}` : undefined
}
