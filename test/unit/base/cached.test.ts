import { expect, jest, test } from '@jest/globals'
import { cachedByText } from '../../../src/base/cached.ts'

const LONG = 'a'.repeat(2049)

test.each([
  ['computes a text once', ['a', 'b', 'a'], 2],
  ['drops its results at the limit', ['a', 'b', 'c', 'd', 'a'], 5],
  ['keeps no long text', [LONG, LONG], 2],
])('a cache by text %s', (_, texts, computed) => {
  const compute = jest.fn((text: string) => text.toUpperCase())
  expect(texts.map(cachedByText(3, compute))).toEqual(texts.map((text) => text.toUpperCase()))
  expect(compute).toHaveBeenCalledTimes(computed)
})
