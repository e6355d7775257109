import { describe, expect, test } from '@jest/globals'
import { existsSync } from 'node:fs'
import { CORE_FILES, isChosen } from './selection.ts'

const mutantsOf = (file: string) =>
  Array.from({ length: 2000 }, (_, index) => ({ file, name: `f: never true: a > ${index}` }))

describe('outside the core files', () => {
  const mutants = mutantsOf('src/rollout/decide.ts')
  const chosen = mutants.filter((mutant) => isChosen(mutant))

  test('about 7% of the mutants are chosen', () => {
    expect(chosen.length).toBeGreaterThan(110)
    expect(chosen.length).toBeLessThan(170)
  })

  test('the choice depends on neither position nor order', () => {
    const moved = mutants.toReversed().map((mutant, line) => ({ ...mutant, line, id: line }))
    expect(moved.filter((mutant) => isChosen(mutant))).toMatchObject(chosen.toReversed())
  })

  test('a salt chooses mostly others', () => {
    expect(chosen.filter((mutant) => isChosen(mutant, '2')).length).toBeLessThan(chosen.length / 4)
  })
})

test.each([...CORE_FILES])('%s exists, and all its mutants are chosen', (file) => {
  expect(existsSync(new URL(`../../${file}`, import.meta.url))).toBe(true)
  expect(mutantsOf(file).filter((mutant) => !isChosen(mutant))).toEqual([])
})
