/** Liveness and readiness of the process, which server.ts serves over HTTP. */
export interface Health {
  /** Called once per round of the main loop, or of a replica's wait for leadership. */
  beat(): void
  /** Reports whether something that the controller needs, such as a cache, is available. */
  ready(what: string, isReady: boolean): void
  /** What is wrong with the loop; undefined when it is alive. */
  lifeless(): string | undefined
  /** What is not available yet; empty when the process is ready. */
  missing(): readonly string[]
}

/**
 * @param mono milliseconds on a clock that never goes back
 * @param deadlineMs after this long without a beat the loop counts as stuck, so it must beat even
 *   when idle
 * @param needs names that must be reported to `ready` before the process counts as ready
 */
export function createHealth(
  mono: () => number,
  deadlineMs: number,
  needs: readonly string[],
): Health {
  let last = mono()
  const missing = new Set(needs)
  return {
    beat() {
      last = mono()
    },
    ready(what, isReady) {
      if (isReady) missing.delete(what)
      else missing.add(what)
    },
    lifeless() {
      const silent = mono() - last
      return silent > deadlineMs
        ? `no pass for ${Math.round(silent / 1000)} s, allowed are ${Math.round(deadlineMs / 1000)} s`
        : undefined
    },
    missing: () => [...missing].toSorted(),
  }
}
