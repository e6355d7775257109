/**
 * When many nodes begin at once, they wait for the API server. Steps for which no node waits are
 * held back until that burst is over.
 */

/** This many steps within a second are a burst. */
const BURST = { steps: 20, withinMs: 1_000 }
/** The pods of the last Jobs keep the API server busy for about this long. */
const AFTERMATH_MS = 4_500
/** In a large rollout, one burst may follow the other. */
const MAX_BURST_MS = 9_000

/** Times are monotonic. */
export interface Bursts {
  /** Call it after starting a step that cannot wait. */
  note(now: number): void
  /** Undefined unless a burst is in progress. */
  endsAt(now: number): number | undefined
}

export function createBursts(): Bursts {
  let recent: readonly number[] = []
  let beganAt = Number.NEGATIVE_INFINITY
  let lastAt = Number.NEGATIVE_INFINITY
  return {
    note(now) {
      recent = [...recent.filter((at) => now - at < BURST.withinMs), now].slice(-BURST.steps)
      if (recent.length < BURST.steps) return
      if (now > lastAt + AFTERMATH_MS) beganAt = now
      lastAt = now
    },
    endsAt(now) {
      const end = Math.min(lastAt + AFTERMATH_MS, beganAt + MAX_BURST_MS)
      return now < end ? end : undefined
    },
  }
}
