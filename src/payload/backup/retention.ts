/** Decides which of the payload's own snapshots and backups are removed. */
const KEEP = 3

export interface SavedCopy {
  readonly name: string
  /** Retries of one upgrade have the same value. */
  readonly upgrade: string
  /** From the name, because copying a file changes its time. */
  readonly unixSeconds: number
}

/**
 * Returns the names of all copies but the last few. The first copy of each of the last few
 * upgrades stays too: those of its retries may contain data that the new release wrote.
 */
export function expiredCopies(copies: readonly SavedCopy[], latest: SavedCopy): readonly string[] {
  const earlier = copies
    .filter(({ name }) => name !== latest.name)
    .toSorted((a, b) => b.unixSeconds - a.unixSeconds)
  const upgrades = new Set([latest, ...earlier].map(({ upgrade }) => upgrade))
  const firstCopies = [...upgrades]
    .slice(0, KEEP)
    .map((upgrade) => earlier.findLast((copy) => copy.upgrade === upgrade))
  return earlier
    .slice(KEEP - 1)
    .filter((copy) => !firstCopies.includes(copy))
    .map(({ name }) => name)
}
