import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import {
  hideDependencies,
  isAboutToPack,
  restoreDependencies,
} from '../../tools/packed-manifest.js'

const folder = mkdtempSync(join(tmpdir(), 'drover-manifest-'))
afterAll(() => rmSync(folder, { recursive: true }))

test('the packed package.json has no dependencies that npm would install beside the bundle', () => {
  const file = join(folder, 'package.json')
  copyFileSync('package.json', file)
  hideDependencies(folder)
  expect(JSON.parse(readFileSync(file, 'utf8'))).not.toHaveProperty('dependencies')
  restoreDependencies(folder)
  expect(readFileSync(file, 'utf8')).toBe(readFileSync('package.json', 'utf8'))
})

test.each([
  ['pack', '/src/drover', true],
  ['install', '/src/drover', false],
  ['install', '/home/a/.npm/_cacache/tmp/git-cloneAb12', true],
  ['exec', 'C:\\npm-cache\\_cacache\\tmp\\git-cloneAb12', true],
])('npm %s in %s packs the folder: %s', (command, root, expected) => {
  expect(isAboutToPack(root, { npm_command: command })).toBe(expected)
})
