import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { finishFolder } from '../support/cache.ts'

const cache = mkdtempSync(join(tmpdir(), 'drover-cache-'))
afterAll(() => rmSync(cache, { recursive: true }))

test('of two processes that build the same folder, both use that of the first', () => {
  for (const builder of ['first', 'second']) {
    mkdirSync(join(cache, builder, `by-${builder}`), { recursive: true })
    finishFolder(join(cache, builder), join(cache, 'built'))
  }

  expect(readdirSync(join(cache, 'built'))).toEqual(['by-first'])
})

test('a build that left no folder is an error', () => {
  expect(() => finishFolder(join(cache, 'missing'), join(cache, 'other'))).toThrow('ENOENT')
})
