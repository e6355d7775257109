/**
 * Follows the API server's clock by the Date header of its responses. Go's net/http adds the header
 * to every response, and its reverse proxy passes it on. Rancher forwards requests with that proxy
 * (pkg/clusterrouter/proxy, through apimachinery's UpgradeAwareHandler).
 */
import type { Clock } from '../../base/clock.ts'

/** Smaller changes of the difference between two clocks are ignored. */
const TOLERANCE_MS = 60_000

/** The header has whole seconds, so a response this quick gives the time within PRECISION_MS. */
const QUICK_MS = 1000
const PRECISION_MS = 3000

/** The header of a slower response may have been written long before it arrived. */
const SLOW_MS = 10_000

/**
 * A reading is replaced only when no response has confirmed it for this long, so that it does not
 * alternate between API servers whose clocks disagree. Watches are renewed twice in this time.
 */
const CONFIRMED_MS = 30_000

/** Accepts only the format of RFC 9110 §5.6.7, because `Date.parse` finds a date in most texts. */
export function parseHttpDate(header: string | undefined): number | undefined {
  const ms = Date.parse(header ?? '')
  return Number.isNaN(ms) || new Date(ms).toUTCString() !== header ? undefined : ms
}

export interface ServerClock {
  /** Reads the date of a response that has just arrived. `sentAt` is monotonic. */
  readonly observe: (dateMs: number | undefined, sentAt: number) => void
  /**
   * How far the server's clock is ahead of the local one, in milliseconds; undefined when that is
   * unknown or too small to measure. After the first quick response, it changes only when it is off
   * by a minute, or the clocks agree again.
   */
  readonly skew: () => number | undefined
}

export function createServerClock(clock: Clock): ServerClock {
  /** `offset` is relative to the monotonic clock, so it stays right when the local clock is set. */
  let reading: { readonly offset: number; readonly confirmedAt: number } | undefined
  let skew = 0
  let isCalibrated = false
  const measure = (offset: number): number =>
    Math.round((offset + clock.mono() - clock.wall()) / 1000) * 1000
  return {
    observe(dateMs, sentAt) {
      if (dateMs === undefined) return
      const now = clock.mono()
      const offset = dateMs - now
      // Even a slow response is better than the local clock, which may be off by days.
      if (now - sentAt > SLOW_MS) reading ??= { offset, confirmedAt: Number.NEGATIVE_INFINITY }
      else if (
        reading === undefined ||
        Math.abs(offset - reading.offset) < TOLERANCE_MS / 2 ||
        now - reading.confirmedAt > CONFIRMED_MS
      )
        reading = { offset, confirmedAt: now }
      if (!isCalibrated && now - sentAt <= QUICK_MS) {
        isCalibrated = true
        skew = measure(reading.offset)
      }
    },
    skew() {
      if (reading === undefined) return undefined
      const measured = measure(reading.offset)
      if (Math.abs(measured) < PRECISION_MS || Math.abs(skew) < PRECISION_MS) skew = 0
      if (Math.abs(measured - skew) >= TOLERANCE_MS) skew = measured
      return skew === 0 ? undefined : skew
    },
  }
}
