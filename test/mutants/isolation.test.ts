import { expect, test } from '@jest/globals'
import { isolated } from './isolation.ts'

const call = (): string => 'called'

test('files can be read but not changed', () => {
  const exports = { readFileSync: call, rmSync: call, promises: { readFile: call, rm: call } }
  const fs = isolated('node:fs', exports) as typeof exports
  expect([fs.readFileSync(), fs.promises.readFile()]).toEqual(['called', 'called'])
  expect(fs.rmSync).toThrow('must not use rmSync of node:fs')
  expect(fs.promises.rm).toThrow('must not use rm of node:fs/promises')
})

test.each(['node:child_process', 'node:https', 'net'])('%s keeps only its constants', (name) => {
  const exports = { call, LIMIT: 1 }
  const guarded = isolated(name, exports) as typeof exports
  expect(guarded.call).toThrow('must not use')
  expect(guarded.LIMIT).toBe(1)
})

test('a module that only computes is unchanged', () => {
  expect(isolated('node:path', { call })).toEqual({ call })
})
