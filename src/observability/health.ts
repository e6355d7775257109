/** Liveness and readiness of the process, which server.ts serves over HTTP. */
export interface Health {
  /** Called once per reconcile, and periodically while the replica waits for leadership. */
  heartbeat(this: void): void
  /** Reports whether something that the controller needs, such as a cache, is available. */
  ready(what: string, isReady: boolean): void
  /** Returns why the liveness probe must fail; undefined when the loop is running. */
  livenessError(): string | undefined
  /** What is not available yet; empty when the process is ready. */
  missing(): readonly string[]
}

/**
 * @param mono milliseconds on a clock that never goes back
 * @param deadlineMs the loop counts as stuck after this long without a heartbeat, so it must send
 *   one even when idle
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
    heartbeat() {
      last = mono()
    },
    ready(what, isReady) {
      if (isReady) missing.delete(what)
      else missing.add(what)
    },
    livenessError() {
      const silent = mono() - last
      return silent > deadlineMs
        ? `the controller's reconcile loop has not run for ${Math.round(silent / 1000)}s ` +
            `(limit: ${Math.round(deadlineMs / 1000)}s)`
        : undefined
    },
    missing: () => [...missing].toSorted(),
  }
}
