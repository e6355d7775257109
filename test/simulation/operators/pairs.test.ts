import { expect, test } from '@jest/globals'
import { pairCoverage, pairsAmong } from './pairs.ts'

const ABSENT = ['listed steps + policy steps', 'restart + restore']
const MET = pairsAmong().filter((pair) => !ABSENT.includes(pair))

const runOf = (length: number) => pairCoverage(Array.from({ length }, () => MET))

test('from 300 seeds on, a possible pair that has not met fails the run', () => {
  expect(runOf(299).missing).toEqual([])
  expect(runOf(300).missing).toEqual(['restart + restore'])
})

test('the table counts seeds, and explains an impossible pair', () => {
  const { lines } = runOf(7)

  expect(lines).toContainEqual(expect.stringMatching(/4 restore +7 +7 +0$/))
  expect(lines).toContainEqual(
    expect.stringMatching(/^Impossible: listed steps \+ policy steps: ./),
  )
})
