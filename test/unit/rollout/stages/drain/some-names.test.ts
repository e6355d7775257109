import { expect, test } from '@jest/globals'
import { upToFive } from '../../../../../src/base/text.ts'
import { upToThree } from '../../../../../src/rollout/reconcile/events.ts'

const names = (count: number) => ['a', 'b', 'c', 'd', 'e', 'f', 'g'].slice(0, count)

test.each([
  [0, ''],
  [3, 'a, b, c'],
  [4, 'a, b, c, …'],
])('of %s names at most three are listed', (count, text) => {
  expect(upToThree(names(count))).toBe(text)
})

test.each([
  [0, ''],
  [5, 'a, b, c, d, e'],
  [6, 'a, b, c, d, e, and 1 more'],
  [7, 'a, b, c, d, e, and 2 more'],
])('of %s names at most five are listed, with the number of the others', (count, text) => {
  expect(upToFive(names(count))).toBe(text)
})
