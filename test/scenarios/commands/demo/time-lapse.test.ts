import { expect, test } from '@jest/globals'
import { timeLapseClock } from '../../../../src/commands/demo/time-lapse.ts'
import { virtualClock } from '../../../../src/sandbox/clock.ts'

test.each([
  { sleepMs: 4000, realMs: 2000, behindMs: 8000 },
  { sleepMs: 20_000, realMs: 10_000, behindMs: 0 },
  { sleepMs: 50_000, realMs: 40_000, behindMs: 0 },
])('a sleep of $sleepMs ms takes $realMs ms', async ({ sleepMs, realMs, behindMs }) => {
  const real = virtualClock()
  const clock = timeLapseClock(real, 10_000)

  void clock.sleep(sleepMs)
  await real.run({ limitMs: 60_000 })

  expect([clock.mono(), real.mono()]).toEqual([sleepMs, realMs])
  expect(real.wall() - clock.wall()).toBe(behindMs)
})
