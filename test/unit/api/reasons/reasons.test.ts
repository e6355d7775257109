import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { BLOCKER_REASONS, traitsOf } from '../../../../src/api/reasons/reasons.ts'

// The compiler does not notice if an entry replaces one of the same name in another file.
test('each reason has exactly one entry in the files of the table', () => {
  const folder = new URL('../../../../src/api/reasons/table/', import.meta.url)
  const entries = readdirSync(folder).flatMap(
    (file) => readFileSync(new URL(file, folder), 'utf8').match(/(?<=^ {2})[A-Z]\w+(?=:)/gm) ?? [],
  )

  expect(entries.toSorted()).toEqual(Object.keys(BLOCKER_REASONS).toSorted())
})

test.each(['FromALaterRelease', 'constructor', undefined])(
  'the reason %s has no traits',
  (reason) => {
    expect(traitsOf(reason)).toBeUndefined()
  },
)
