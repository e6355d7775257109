import { expect, test } from '@jest/globals'
import { foldedAxis, type Interval } from '../../../../src/inspect/view/time-axis.ts'

/** The columns of a gap, and of the upgrade of 22 seconds that follows it. */
function widthsAround(gapMs: number): number[] {
  const gap: Interval = [22_000, 22_000 + gapMs]
  const upgrade: Interval = [gap[1], gap[1] + 22_000]
  const axis = foldedAxis([[0, 22_000], upgrade], undefined, 100)
  return [gap, upgrade].map((interval) => axis.columns(interval, 'before')).map(([a, b]) => b - a)
}

test('a blockage of minutes is drawn to scale, and a wait of a week is folded', () => {
  expect(widthsAround(240_000)).toEqual([85, 8])
  expect(widthsAround(7 * 86_400_000)).toEqual([8, 46])
})
