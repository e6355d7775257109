import { expect, test } from '@jest/globals'
import { requireScopeExists, testFilesIn } from './scope.ts'

test('every path of the scope exists', () => {
  expect(requireScopeExists).not.toThrow()
})

test('a path that does not exist is an error', () => {
  expect(() => testFilesIn(['test/scenarios/none'])).toThrow('test/scenarios/none does not exist')
})

test('a path names a test file or a folder of them', () => {
  const file = 'test/mutants/scope.test.ts'
  expect(testFilesIn([file])).toEqual([file])
  expect(testFilesIn(['test/mutants/'])).toContain(file)
})
