import { expect, test } from '@jest/globals'
import type { Moment } from '../../../../src/rollout/reconcile/cluster-state.ts'
import type { Reconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import { correctedStamp, isReached } from '../../../../src/rollout/reconcile/stamps.ts'
import { DAY, HOUR } from '../../../support/time.ts'

const T = Date.UTC(2026, 0, 10)

/** The leader first read the stamp at `first`, and it is `now` an hour later. */
test.each<[string, number, Omit<Moment, 'mono'>, Omit<Moment, 'mono'>, number]>([
  ['stays while the clocks agree', T - DAY, { wall: T }, { wall: T + HOUR }, T - DAY],
  ['stays despite a small drift', T - DAY, { wall: T }, { wall: T + HOUR + 59_000 }, T - DAY],
  ['stays when the local clock is set', T, { wall: T }, { wall: T + HOUR + DAY, skew: -DAY }, T],
  ['stays for a leader in 1970', T, { wall: 0, skew: T }, { wall: HOUR, skew: T }, T],
  ['moves forward with the server', T - DAY, { wall: T }, { wall: T + HOUR, skew: DAY }, T],
  ['moves back with the server', T, { wall: T }, { wall: T + HOUR - DAY }, T - DAY],
  ['in the future counts from the first read', T + DAY, { wall: T }, { wall: T + HOUR }, T],
  ['from 1970 counts from the first read', HOUR, { wall: T }, { wall: T + HOUR }, T],
  ['from 1970 keeps an age that was seen', 0, { wall: HOUR }, { wall: T }, T - 2 * HOUR],
])('a stamp %s', (_what, stamp, first, now, expected) => {
  const reconcile = {
    now: { ...now, mono: HOUR },
    timers: { keepAndGetStart: () => ({ ...first, mono: 0 }) },
  }
  expect(correctedStamp(stamp, reconcile as unknown as Reconcile)).toBe(expected)
})

test("a time comes by the server's clock, and the wake-up goes by the local one", () => {
  const wakes: number[] = []
  const reconcile = {
    now: { wall: T + DAY, mono: 0, skew: -DAY },
    wakeAtWall: (wall: number) => wakes.push(wall),
  } as unknown as Reconcile
  expect([isReached(T, reconcile), isReached(T + HOUR, reconcile)]).toEqual([true, false])
  expect(wakes).toEqual([T + DAY + HOUR + 1])
})
