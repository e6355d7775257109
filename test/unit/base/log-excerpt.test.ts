import { expect, test } from '@jest/globals'
import { excerptOf, shortenLine } from '../../../src/base/log-excerpt.ts'
import { fc } from '../../support/fast-check.ts'

const word = fc.stringMatching(/^[a-z]{1,20}$/)
const line = fc
  .array(word, { minLength: 1, maxLength: 80, size: 'max' })
  .map((words) => words.join(' '))

test('an excerpt keeps its limits and contains only whole words', () => {
  fc.assert(
    fc.property(
      fc.array(line, { maxLength: 30, size: 'max' }),
      fc.integer({ min: 120, max: 2000 }),
      (lines, characters) => {
        const log = lines.join('\n')
        const excerpt = excerptOf(log, { lines: 8, characters })
        const words = new Set([...log.split(/\s/), '…'])
        expect(excerpt.length).toBeLessThanOrEqual(characters)
        expect(excerpt.split('\n').length).toBeLessThanOrEqual(8)
        expect(excerpt.split(/\s/).filter((one) => !words.has(one))).toEqual([])
      },
    ),
  )
})

test('the last line comes first, then fatal lines, then errors', () => {
  const lines = [
    'level=fatal msg="bad flag"',
    '[ERROR] copy failed',
    '+ sha256sum /opt/rke2',
    '+ exit 1',
  ]
  const kept = (count: number): number[] =>
    excerptOf(lines.join('\n'), { lines: count })
      .split('\n')
      .map((one) => lines.indexOf(one))
  expect([kept(1), kept(2), kept(3)]).toEqual([[3], [0, 3], [0, 1, 3]])
})

test('a long line keeps the cause at its end', () => {
  expect(
    shortenLine('starting kubernetes: preparing server: reading the token: permission denied', 44),
  ).toBe('starting kubernetes: … permission denied')
})
