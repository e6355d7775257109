/**
 * A time axis that draws periods of work to scale and folds the gaps between them, so that a week
 * of waiting does not hide an hour of work.
 */
export type Interval = readonly [from: number, to: number]

interface Axis {
  /** The column reserved for `now`. Undefined when the rollout is complete. */
  readonly now: number | undefined
  /** The columns of an interval before or after now, with an exclusive end. Never empty. */
  columns(interval: Interval, side: 'before' | 'after'): Interval
}

/** A gap is folded when it is longer than this share of the total time of work. */
const LONG_GAP = 0.1
/** Shorter gaps are never folded, or a blockage of minutes would look shorter than an upgrade. */
const MIN_FOLDED_MS = 600_000
/** The share of the width that one fold takes, and the limit for all folds together. */
const FOLD = 0.08
const ALL_FOLDS = 0.3

/** @param now undefined when the rollout is complete */
export function foldedAxis(
  work: readonly Interval[],
  now: number | undefined,
  width: number,
): Axis {
  const busy: Interval[] = now === undefined ? [...work] : [...work, [now, now]]
  const longGap = Math.max(MIN_FOLDED_MS, LONG_GAP * sum(busy))
  const parts: [number, number][] = []
  for (const [from, to] of busy.toSorted(([a], [b]) => a - b)) {
    const last = parts.at(-1)
    if (last !== undefined && from - last[1] <= longGap) last[1] = Math.max(last[1], to)
    else parts.push([from, to])
  }
  const room = now === undefined ? width : width - 1
  const folds = parts.length - 1
  const fold = room * Math.min(FOLD, ALL_FOLDS / Math.max(1, folds))
  const scale = (room - fold * folds) / Math.max(1, sum(parts))
  const position = (time: number): number => {
    let left = 0
    for (const [index, [from, to]] of parts.entries()) {
      const next = parts[index + 1]?.[0]
      if (next === undefined || time < next) {
        const inFold = next === undefined || time <= to ? 0 : (fold * (time - to)) / (next - to)
        return Math.floor(left + scale * Math.max(0, Math.min(time, to) - from) + inFold)
      }
      left += scale * (to - from) + fold
    }
    return 0
  }
  const line = now === undefined ? undefined : clamp(position(now), 1, width - 2)
  return {
    now: line,
    columns([from, to], side) {
      const after = side === 'after' && line !== undefined
      const [first, end, shift] = after ? [line + 1, width, 1] : [0, line ?? width, 0]
      const start = clamp(position(from) + shift, first, end - 1)
      return [start, clamp(position(to) + shift, start + 1, end)]
    },
  }
}

const sum = (intervals: readonly Interval[]): number =>
  intervals.reduce((total, [from, to]) => total + to - from, 0)
const clamp = (value: number, low: number, high: number): number =>
  Math.max(low, Math.min(high, value))
