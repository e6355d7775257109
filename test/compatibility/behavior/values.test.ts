import { expect, test } from '@jest/globals'
import { differences, valuesOf } from './values.ts'

const a = { name: 'a', phase: 'Done', ready: true, since: '2026-01-01T00:00:00Z', fix: 'Do this' }
const b = { name: 'b', phase: 'Failed' }

test.each([
  ['another order', [b, a], []],
  ['an added field and item', [{ ...a, more: 1 }, b, { name: 'c' }], []],
  ['other words and times', [{ ...a, since: '2026-01-02T00:00:00Z', fix: 'Do that' }, b], []],
  ['another state', [a, { ...b, phase: 'Done' }], ['[b].phase: Failed -> Done']],
  ['another boolean', [{ ...a, ready: false }, b], ['[a].ready: true -> false']],
  ['a lost field', [a, { name: 'b' }], ['[b].phase: Failed -> missing']],
])('the differences of a result with %s', (_, current, expected) => {
  expect(differences(valuesOf([a, b]), valuesOf(current))).toEqual(expected)
})
