/**
 * Two features have met if both took effect on one unfinished request. That a seed has drawn them
 * is not enough.
 *
 * A run of 300 or more seeds fails if a possible pair has not met.
 */
import type { Coverage } from '../seed-series.ts'

const FEATURES = [
  'listed steps',
  'policy steps',
  'restart',
  'restore',
  'channel',
  'window',
  'broken applications',
  'killed controller',
  'reapplied Plans',
  'removed annotations',
  'abort',
  'pause',
  'joining node',
] as const

export type Feature = (typeof FEATURES)[number]

/** A run of at least this many seeds must bring every possible pair together. */
const ALL_PAIRS_FROM = 300

const pairName = (a: Feature, b: Feature): string => [a, b].toSorted().join(' + ')

const IMPOSSIBLE = new Map([
  [
    pairName('listed steps', 'policy steps'),
    'a request has one source of steps, because listed steps override the policy',
  ],
])

export const pairsAmong = (features: readonly Feature[] = FEATURES): string[] =>
  features.flatMap((a, index) => features.slice(0, index).map((b) => pairName(a, b)))

/** @param seeds the pairs that have met in each seed */
export function pairCoverage(seeds: readonly (readonly string[])[]): Coverage {
  const countOf = (pair: string): number => seeds.filter((met) => met.includes(pair)).length
  const cell = (value: number | string): string => String(value).padStart(4)
  const rows = FEATURES.map((a, index) => {
    const counts = FEATURES.slice(0, index).map((b) => cell(countOf(pairName(a, b))))
    return `${cell(index + 1)} ${a.padEnd(20)}${counts.join('')}`.trimEnd()
  })
  const columns = FEATURES.slice(1).map((_, index) => cell(index + 1))
  const unmet = pairsAmong().filter((pair) => !IMPOSSIBLE.has(pair) && countOf(pair) === 0)
  return {
    lines: [
      'Seeds in which two features have met:',
      ' '.repeat(25) + columns.join(''),
      ...rows,
      ...[...IMPOSSIBLE].map(([pair, reason]) => `Impossible: ${pair}: ${reason}`),
      `Possible pairs that have not met: ${unmet.length}`,
    ],
    missing: seeds.length < ALL_PAIRS_FROM ? [] : unmet,
  }
}
