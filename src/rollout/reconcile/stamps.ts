/**
 * Stamps are times in the Plan's state from which waits of days are measured. They go by the API
 * server's clock, which all leaders share. When that clock is set, the leader notices it by its
 * monotonic clock and moves the stamp along, so that the wait keeps its length.
 */
import type { Moment } from './cluster-state.ts'
import type { Reconcile } from './reconcile.ts'

/** Smaller differences between clocks are ignored, so that they cause no writes. */
const TOLERANCE_MS = 60_000

/** A machine without a battery boots in 1970. Drover cannot have run before this time. */
const EARLIEST = Date.UTC(2020, 0, 1)

export const stampOf = ({ wall, skew = 0 }: Moment): number => Math.floor(wall + skew)

export const stampNow = ({ now }: Pick<Reconcile, 'now'>): number => stampOf(now)

/**
 * Returns the stamp to use and to persist. Call it in every reconcile for as long as the stamp
 * matters. A stamp in the future, or from a clock that had not been set yet, becomes the present.
 */
export function correctedStamp(stamp: number, { timers, now }: Reconcile): number {
  const first = timers.keepAndGetStart('stamp', String(stamp))
  const wasUnset = stamp < EARLIEST && stampOf(first) >= EARLIEST
  const ageMs = (wasUnset ? 0 : Math.max(0, stampOf(first) - stamp)) + now.mono - first.mono
  const moved = Math.floor(stampOf(now) - ageMs)
  return Math.abs(moved - stamp) > TOLERANCE_MS ? moved : stamp
}

/** The time of the controller's own clock at which the API server's clock shows the stamp. */
export const wallOf = (stamp: number, { now }: Pick<Reconcile, 'now'>): number =>
  stamp - (now.skew ?? 0)

/** If the time has not come, requests a reconcile for it. */
export function isReached(stamp: number, reconcile: Reconcile): boolean {
  if (stampNow(reconcile) >= stamp) return true
  reconcile.wakeAtWall(wallOf(stamp, reconcile) + 1)
  return false
}
