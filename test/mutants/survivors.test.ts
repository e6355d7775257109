import { expect, test } from '@jest/globals'
import { existsSync } from 'node:fs'
import { root } from '../support/root.ts'
import { SAFEGUARD_PATHS } from './safeguards.ts'
import { newSurvivors, parseSurvivors, readSurvivors, staleEntries } from './survivors.ts'

const mutant = { file: 'src/a.ts', name: "f: never true: a === '#'" }
const entry = { ...mutant, kind: 'gap', reason: 'Untested.' }
const survived = { ...mutant, id: 0, line: 7, isCaught: false }
const caught = { ...survived, isCaught: true }

test('a listed survivor and an unlisted catch are accepted', () => {
  const trials = [survived, { ...caught, name: 'other' }]
  expect(newSurvivors(trials, [entry])).toEqual([])
  expect(staleEntries(trials, [entry])).toEqual([])
})

test('a new survivor is printed with an entry that is valid once it has a reason', () => {
  const [message = ''] = newSurvivors([survived], [{ ...entry, file: 'src/b.ts' }])
  expect(message).toMatch(/^SURVIVED {2}src\/a.ts:7: /)
  const pasted = message.slice(message.indexOf('\n'))
  expect(() => parseSurvivors(pasted)).toThrow('reason')
  expect(parseSurvivors(pasted.replace('""', 'Untested.'))).toEqual([entry])
})

test('an entry is stale when its mutant is caught or gone', () => {
  expect(staleEntries([caught], [entry])).toEqual([expect.stringContaining('a test catches it')])
  expect(staleEntries([], [entry])).toEqual([expect.stringContaining('no such mutant')])
})

test.each([
  ['listed twice', [entry, entry]],
  ['kind', [{ ...entry, kind: 'harmless' }]],
  ['at [0].test', [{ ...mutant, kind: 'scenario', scenario: 'test/a.test.ts' }]],
  ['gap in a safeguard', [{ ...entry, file: 'src/rollout/workloads/pace.ts' }]],
  ['core file', [{ ...entry, file: 'src/rollout/guards/quorum.ts' }]],
])('an invalid list is refused: %s', (problem, entries) => {
  expect(() => parseSurvivors(JSON.stringify(entries))).toThrow(problem)
})

test('the committed list is valid', () => {
  expect(readSurvivors).not.toThrow()
})

test('the paths of the safeguards exist', () => {
  expect(SAFEGUARD_PATHS.filter((path) => !existsSync(`${root}${path}`))).toEqual([])
})
