import { expect, test } from '@jest/globals'
import { createBursts } from '../../../../src/controller/act/bursts.ts'

const steps = (count: number, everyMs: number, from = 0) =>
  Array.from({ length: count }, (_, index) => from + index * everyMs)

test.each([
  ['a few steps at once', steps(19, 0), 0, undefined],
  ['many steps, one by one', steps(100, 100), 9_900, undefined],
  ['a burst', steps(20, 0), 4_499, 4_500],
  ['a burst that is over', steps(20, 0), 4_500, undefined],
  ['a long burst', steps(800, 10), 8_000, 9_190],
  ['a burst that does not end', steps(2_000, 10), 20_000, undefined],
  ['a second burst', [...steps(20, 0), ...steps(20, 0, 15_000)], 15_000, 19_500],
])('how long steps that can wait are held after %s', (_what, times, now, end) => {
  const bursts = createBursts()
  for (const at of times) bursts.note(at)
  expect(bursts.endsAt(now)).toBe(end)
})
