import { expect, test } from '@jest/globals'
import { ascending, firstIf, inOrder, lastIf } from '../../../src/base/order.ts'

const isLong = (word: string) => word.length > 1
const alphabetically = ascending((word: string) => word)
const words = ['b', 'bb', 'a', 'aa']

test('a later criterion decides only between items that the earlier ones find equal', () => {
  expect(words.toSorted(inOrder(firstIf(isLong), alphabetically))).toEqual(['aa', 'bb', 'a', 'b'])
  expect(words.toSorted(inOrder(lastIf(isLong), alphabetically))).toEqual(['a', 'b', 'aa', 'bb'])
  expect(words.toSorted(inOrder(alphabetically, firstIf(isLong)))).toEqual(['a', 'aa', 'b', 'bb'])
})

test('equal items keep their order', () => {
  expect(words.toSorted(inOrder(firstIf(isLong)))).toEqual(['bb', 'aa', 'b', 'a'])
})

test('numbers are compared as numbers', () => {
  expect([10, 9, 1].toSorted(ascending((value) => value))).toEqual([1, 9, 10])
})
