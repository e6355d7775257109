import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'

// The standalone executable has no files beside it, and cannot run a script. Use
// src/base/executable.ts, and add the case to test/e2e/install/commands.ts.
test('only known source files depend on where the bundle is', () => {
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .filter((path) => /import\.meta|process\.execPath/.test(readFileSync(`src/${path}`, 'utf8')))
  expect(files.toSorted()).toEqual([
    'base/executable.ts',
    'commands/install/read-shipped.ts',
    'commands/simulate/run.ts',
    'commands/view/fleet-pages.ts',
    'commands/view/page-server.ts',
  ])
})
