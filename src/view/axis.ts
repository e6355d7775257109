/**
 * A time axis on which the times of work are in scale. What lies between them is folded, so that a
 * week does not hide an hour.
 */
export type Stretch = readonly [from: number, to: number]

export interface Axis {
  /** When each part that is in scale begins, and when it ends. */
  readonly parts: readonly Stretch[]
  /** The column of `now`, which nothing else uses. Undefined when all is over. */
  readonly now: number | undefined
  /**
   * The columns of a stretch that lies before now, or after it: from the first one up to, but
   * without, the second. At least one.
   */
  columns(stretch: Stretch, side: 'before' | 'after'): Stretch
}

/** A pause is folded when it is longer than this share of all work. */
const LONG_PAUSE = 0.1
/** What a fold takes of the width, and all folds together. */
const FOLD = 0.08
const ALL_FOLDS = 0.3

/** @param now undefined when all is over */
export function foldedAxis(work: readonly Stretch[], now: number | undefined, width: number): Axis {
  const busy: Stretch[] = now === undefined ? [...work] : [...work, [now, now]]
  const pause = LONG_PAUSE * sum(busy)
  const parts: [number, number][] = []
  for (const [from, to] of busy.toSorted(([a], [b]) => a - b)) {
    const last = parts.at(-1)
    if (last !== undefined && from - last[1] <= pause) last[1] = Math.max(last[1], to)
    else parts.push([from, to])
  }
  const room = now === undefined ? width : width - 1
  const folds = parts.length - 1
  const fold = room * Math.min(FOLD, ALL_FOLDS / Math.max(1, folds))
  const scale = (room - fold * folds) / Math.max(1, sum(parts))
  const position = (at: number): number => {
    let left = 0
    for (const [index, [from, to]] of parts.entries()) {
      const next = parts[index + 1]?.[0]
      if (next === undefined || at < next) {
        const inFold = next === undefined || at <= to ? 0 : (fold * (at - to)) / (next - to)
        return Math.floor(left + scale * Math.max(0, Math.min(at, to) - from) + inFold)
      }
      left += scale * (to - from) + fold
    }
    return 0
  }
  const line = now === undefined ? undefined : clamp(position(now), 1, width - 2)
  return {
    parts,
    now: line,
    columns([from, to], side) {
      const after = side === 'after' && line !== undefined
      const [first, end, shift] = after ? [line + 1, width, 1] : [0, line ?? width, 0]
      const start = clamp(position(from) + shift, first, end - 1)
      return [start, clamp(position(to) + shift, start + 1, end)]
    },
  }
}

const sum = (stretches: readonly Stretch[]): number =>
  stretches.reduce((total, [from, to]) => total + to - from, 0)
const clamp = (value: number, low: number, high: number): number =>
  Math.max(low, Math.min(high, value))
