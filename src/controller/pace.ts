/** The pause between two passes. */

/** Shortest pause. It collects changes that come in a burst. */
const SETTLE_MS = 20
/**
 * After a long pass, as in a large cluster, the pause is longer, so that passes take at most a
 * tenth of the time…
 */
const SHARE = 10
/** …but never longer than this. */
const SETTLE_MAX_MS = 200

/** How long to wait after a pass that took `passMs` milliseconds. */
export function settleAfter(passMs: number): number {
  return Math.min(SETTLE_MAX_MS, Math.max(SETTLE_MS, passMs * (SHARE - 1)))
}
