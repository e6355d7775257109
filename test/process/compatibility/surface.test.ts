import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { root } from '../../support/root.ts'
import { recordedReleases } from '../../compatibility/recordings.ts'
import { DEADLINE_MS } from '../../compatibility/surface/cli.ts'
import { EXCEPTIONS } from '../../compatibility/surface/exceptions.ts'
import { recordSurface } from '../../compatibility/surface/record.ts'
import {
  KINDS,
  merge,
  missingFrom,
  readSurface,
  type Surface,
} from '../../compatibility/surface/surface.ts'

const recordings = recordedReleases().map(({ commit, folder }) => ({
  commit,
  recorded: readSurface(folder),
}))
const released = merge(recordings.map(({ recorded }) => recorded))

/**
 * Entries that no build has. They show that an entry is not accepted merely because a recording
 * names it.
 */
const invented = merge([
  {
    command: ['invented'],
    crd: ['Plan/v1.spec.invented requires no fields'],
    'error code': ['Invented'],
    'exit code': ['payload result Downgrade exits 99'],
    flag: [
      'drover invented --name VALUE',
      'drover sandbox --invented',
      'drover sandbox --fast VALUE',
    ],
    reason: ['Invented'],
    route: ['controller GET /invented', 'view GET /invented'],
    value: ['payload --rpm=invented'],
  },
])

let current: Surface

beforeAll(async () => {
  current = await recordSurface(root, merge([released, invented]))
}, 5 * DEADLINE_MS)

test.each(recordings)('everything that release $commit offered still exists', ({ recorded }) => {
  expect(missingFrom(current, recorded).filter((entry) => !EXCEPTIONS.includes(entry))).toEqual([])
})

test.each(EXCEPTIONS)('the exception for %s is needed, and the manual explains it', (entry) => {
  expect(missingFrom(current, released)).toContain(entry)
  const pages = ['docs/reference/earlier-builds.md', 'docs/reference/compatibility.md']
  const text = pages.map((page) => readFileSync(join(root, page), 'utf8')).join('')
  expect(text).toContain(`\`${entry.split(': ')[1]}\``)
})

test('an entry that the build does not have is reported as missing', () => {
  expect(missingFrom(current, invented)).toEqual(missingFrom(merge([]), invented))
})

test('the recordings have entries of every kind', () => {
  expect(KINDS.filter((kind) => released[kind].length === 0)).toEqual([])
})
