import { expect, jest, test } from '@jest/globals'
import { collectPages, findManual, NO_MANUAL, pageLocations } from '../../../src/cli/manual.ts'

test.each([
  ['See docs/plans.md. Or (docs/plans.md#steps)', ['docs/plans.md']],
  ['\u001b[2mdocs/reference/rpm.md', ['docs/reference/rpm.md']],
  ['https://example.com/docs/adrs/012.md', []],
])('the pages in %j', (text, expected) => {
  const write = jest.fn((_text: string, _done: () => void) => false)
  const output = { isTTY: true, write: write as (text: string, done?: () => void) => boolean }
  const done = (): void => undefined
  const pages = collectPages([output])

  expect(output.write(text, done)).toBe(false)
  expect(write.mock.calls).toEqual([[text, done]])
  expect([...pages]).toEqual(expected)
})

test('only a file that exists is given as the location of a page', () => {
  const pages = new Set(['docs/plans.md', 'docs/newer.md'])

  expect(pageLocations(pages, findManual(['src', process.cwd()]))).toEqual([
    `Manual: ${process.cwd()}/docs/plans.md`,
    'Manual: this build has no docs/newer.md',
  ])
  expect(pageLocations(pages, findManual(['src']))).toEqual([`Manual: ${NO_MANUAL}`])
})
