/** The demo's clock. Some of the controller's waits have no setting, such as the one for charts. */
import type { Clock } from '../../base/clock.ts'

/**
 * Starts `behindMs` in the past, and runs twice as fast as `real` until it has caught up. From then
 * on, it agrees with the clock of the commands that a user runs.
 */
export function timeLapseClock(real: Clock, behindMs: number): Clock {
  const caughtUpAt = real.mono() + behindMs
  const lagMs = (): number => Math.max(0, caughtUpAt - real.mono())
  return {
    wall: () => Math.round(real.wall() - lagMs()),
    mono: () => real.mono() + behindMs - lagMs(),
    sleep: (ms, signal) => real.sleep(ms - Math.min(ms / 2, lagMs()), signal),
  }
}
