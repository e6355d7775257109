import { expect, test } from '@jest/globals'
import { withRatios, withRepeatedRatios } from '../../../bench/compare.ts'
import { exceeded, type Figure, line } from '../../../bench/figure.ts'

const time = (name: string, measured: number): Figure => ({
  name,
  measured,
  unit: ' ms',
  timing: 'Time',
})
const memory = (measured: number): Figure => ({ name: 'RSS', measured, unit: ' MB', limit: 90 })

test("a time is judged by the release's, whatever limit the release had", () => {
  const printed = 'decide: 40 ms (20 ms) EXCEEDED\nstart, least of 15: 2.5 ms\nRSS: 10 MB\n'
  const figures = [time('decide', 60), time('start, least of 5', 4), memory(80)]

  expect(withRatios(figures, 'abc', printed).map(line)).toEqual([
    'decide: 60 ms',
    'decide, against abc: 1.5 times (1.5 times) ok',
    'start, least of 5: 4 ms',
    'start, least of 5, against abc: 1.6 times (1.5 times) EXCEEDED',
    'RSS: 80 MB (90 MB) ok',
  ])
})

test('a time that the release did not print fails the comparison', () => {
  expect(withRatios([time('decide', 1)], 'abc', '').map(exceeded)).toEqual([false, true])
})

test.each([
  ['nothing is repeated without a reason', [10], [80], []],
  ['two disturbed attempts do not fail', [20, 20, 10], [80, 80, 80], []],
  ['three slow attempts fail', [20, 20, 20], [80, 80, 80], ['decide, against abc']],
  ['memory fails at once', [10], [91], ['RSS']],
  ['memory gets no second chance beside a time', [20, 10], [91, 80], ['RSS']],
])('%s', async (_name, times, megabytes, failures) => {
  let attempts = 0
  const figures = await withRepeatedRatios(async () => {
    const measured = [time('decide', times[attempts]!), memory(megabytes[attempts]!)]
    attempts += 1
    return withRatios(measured, 'abc', 'decide: 10 ms')
  })

  expect(figures.filter(exceeded).map(({ name }) => name)).toEqual(failures)
  expect(attempts).toBe(times.length)
})
