/**
 * A write that only partly fits succeeds with fewer bytes, and only the next one fails. A limit on
 * the file size has that effect like a full disk, and needs no privileges.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { buildSync } from 'esbuild'
import { root } from '../../../support/root.ts'

const BEFORE = 'A=1\n'.repeat(1000)
let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'drover-short-write-'))
  writeFileSync(join(folder, 'rke2.env'), BEFORE)
})
afterEach(() => rmSync(folder, { recursive: true }))

/** Evaluates an expression in a process that can write one block per file. */
function errorCodeOf(expression: string): string {
  const contents = `
    import { ensureHome } from './src/payload/swap/home.ts'
    import { writeAtomically } from './src/payload/journal/journal.ts'
    import { machineFiles } from './src/payload/machine/linux-files.ts'
    const machine = machineFiles(undefined, process.cwd())
    const unit = { name: 'rke2.service', environmentFiles: ['/rke2.env'] }
    Promise.resolve().then(() => ${expression}).catch((error) => console.log(error.code))`
  const { outputFiles } = buildSync({
    stdin: { contents, resolveDir: root },
    bundle: true,
    platform: 'node',
    write: false,
  })
  return execFileSync('sh', ['-c', 'ulimit -f 1 && exec "$0"', process.execPath], {
    input: outputFiles[0]?.text,
    cwd: folder,
    encoding: 'utf8',
  }).trim()
}

test.each([
  "writeAtomically(machine, '/rke2.env', 'b'.repeat(4500))",
  "ensureHome({ machine }, { distribution: 'rke2', environment: {}, unit })",
])('%s fails, keeps the old file and leaves no other', (expression) => {
  expect(errorCodeOf(expression)).toBe('EFBIG')
  expect(readFileSync(join(folder, 'rke2.env'), 'utf8')).toBe(BEFORE)
  expect(readdirSync(folder)).toEqual(['rke2.env'])
})

test.each(["machine.copyIn('rke2.env', '/copy')", "machine.copy('/rke2.env', '/copy')"])(
  '%s fails',
  (expression) => {
    expect(errorCodeOf(expression)).toBe('EFBIG')
  },
)
