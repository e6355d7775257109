/**
 * Guesses which value someone meant by one in another form. The result only goes into messages.
 * Each function returns undefined if it has no guess.
 */
import { formatMs, parseDuration } from '../../kube/objects/duration.ts'
import { type Distribution, parseVersion } from '../releases/version.ts'

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(?:w|wks?|weeks?)$/, 604_800_000],
  [/^(?:d|days?)$/, 86_400_000],
  [/^(?:h|hrs?|hours?)$/, 3_600_000],
  [/^(?:m|mins?|minutes?)$/, 60_000],
  [/^(?:s|secs?|seconds?)$/, 1000],
  [/^ms$/, 1],
]

/** `1d`, `2w`, `1 hour`, `1h 30min`, `1,5h`, `PT30M`, `1:30:00`. A bare number has no unit. */
export function durationMsOf(value: string): number | undefined {
  // In ISO 8601, an M before the T stands for months.
  if (value.length > 100 || /^P[^T]*M/i.test(value)) return undefined
  const text = value
    .trim()
    .toLowerCase()
    .replace(/^p(.*?)(?:t(.*))?$/, '$1$2')
    .replace(/^(\d+):(\d\d):(\d\d)$/, '$1h$2m$3s')
    .replace(/^(\d+)h(\d\d)$/, '$1h$2m')
    .replaceAll(/(?<=\d),(?=\d\d?(?!\d))/g, '.')
  const part = /(\d+(?:\.\d+)?|\.\d+)\s*([a-z]+)(?:\s+and\b)?[\s,]*/gy
  const parts = [...text.matchAll(part)]
  if (parts.length === 0 || parts.map(([whole]) => whole).join('') !== text) return undefined
  const ms = parts.reduce(
    (sum, [, count, unit = '']) =>
      sum + Number(count) * (UNITS.find(([name]) => name.test(unit))?.[1] ?? Number.NaN),
    0,
  )
  return Number.isSafeInteger(Math.round(ms)) ? Math.round(ms) : undefined
}

/** Returns the fix for something that is not a Go duration, such as `Use "24h"`. */
export function durationFix(value: string | number): string | undefined {
  const text = String(value)
  if (text === '0') return typeof value === 'number' ? 'Use "0s"' : undefined
  if (parseDuration(text).is === 'Ok' && !/^[+.]|\.\D/.test(text)) return undefined
  const number = text.trim()
  if (/^\d{1,9}(?:\.\d+)?$/.test(number))
    return `Add a unit: "${number}s", "${number}m" or "${number}h"`
  const ms = durationMsOf(text.replace(/^\+/, ''))
  if (ms === undefined) return undefined
  return `Use "${formatMs(ms)
    .replace(/(?<=m)0s$/, '')
    .replace(/(?<=h)0m$/, '')}"`
}

const SYNONYMS: Readonly<Record<string, string>> = {
  '=': 'eq',
  '==': 'eq',
  '!=': 'ne',
  '>': 'gt',
  '>=': 'ge',
  gte: 'ge',
  '<': 'lt',
  '<=': 'le',
  lte: 'le',
  notexists: 'doesnotexist',
  // YAML reads a bare Off as false.
  false: 'off',
  true: 'on',
}

/** Ignores case, separators and a final s or d: `node-start`, `required`, `>=`. */
export function suggestChoice<T extends string>(
  text: string,
  choices: readonly T[],
): T | undefined {
  const plain = (word: string): string => word.toLowerCase().replaceAll(/[\s_-]/g, '')
  const stem = (word: string): string => plain(word).replace(/[sd]$/, '')
  const word = Object.hasOwn(SYNONYMS, plain(text)) ? (SYNONYMS[plain(text)] ?? '') : text
  return choices.find((choice) => stem(choice) === stem(word))
}

/** `"25 %"`, `25 percent`, `0.25` */
export function suggestPercent(value: string | number): string | undefined {
  const isShare = typeof value === 'number' && value > 0 && value < 1
  const text = isShare ? `${Number((value * 100).toFixed(6))}%` : String(value)
  const [, percent] = /^(\d{1,3})(?:[.,]0+)? *(?:%|percent|pct)$/i.exec(text.trim()) ?? []
  return percent === undefined || Number(percent) > 100 ? undefined : `${percent}%`
}

/** `1.33.4`, `v1.33.4+rke2`, `V1.33.4 RKE2R1`. A missing revision becomes the first. */
export function suggestVersion(text: string, distribution: Distribution): string | undefined {
  const whole = `v${text.trim().toLowerCase().replace(/^v/, '')}`
  if (parseVersion(whole) !== undefined) return whole
  const [, core, named = distribution, revision = '1'] =
    /^(v\d+\.\d+\.\d+(?:-rc\d+)?)(?:(?:[+_ .-]|%2b)?(rke2|k3s)[.-]?r?(\d+)?)?$/.exec(whole) ?? []
  return core && `${core}+${named === 'rke2' ? 'rke2r' : 'k3s'}${revision}`
}

/** `1.33.4+rke2r1 -> v1.32.9`. At least one side must name the distribution. */
export function suggestVersionChange(text: string): string | undefined {
  const distribution = /k3s|rke2/i.exec(text)?.[0].toLowerCase() as Distribution | undefined
  const sides = text.split(/[-=]?>|\u2192| to /)
  if (distribution === undefined || sides.length !== 2) return undefined
  const versions = sides.map((side) => suggestVersion(side, distribution))
  return versions.includes(undefined) ? undefined : versions.join('>')
}
