import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { MUTANTS } from './mutants.ts'

// Otherwise only `npm run mutants` would notice that a rename has disarmed one.
test.each(MUTANTS)('the pattern of "$name" occurs once in its file', ({ file, find }) => {
  expect(readFileSync(file, 'utf8').split(find)).toHaveLength(2)
})
