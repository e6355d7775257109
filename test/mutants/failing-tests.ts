/** Runs a scenario in Jest, with or without a hand-picked mutant. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { bundle, type Changed, root } from './bundle.ts'

const MAX_TIMEOUT_MS = 2 ** 31 - 1

/** Ends the whole run when Jest hangs. It never decides a verdict. */
const GIVE_UP_MS = 1_800_000

/** The names of the tests that fail, among those whose names have one of the `beginnings`. */
export async function failingTests(
  file: string,
  beginnings: readonly string[],
  folder: string,
  changed?: Changed,
): Promise<readonly string[]> {
  await bundle(file, join(folder, 'mutant.test.mjs'), changed)
  const config = JSON.stringify({
    rootDir: folder,
    testMatch: ['**/*.test.mjs'],
    moduleFileExtensions: ['mjs', 'js'],
    transform: {},
    // A timeout on a busy machine would count as a catch.
    testTimeout: MAX_TIMEOUT_MS,
  })
  const jest = [join(root, 'node_modules/jest/bin/jest.js'), '--json', '--config', config]
  const pattern = beginnings.map((name) => `^${name.replace(/\W/g, '\\$&')}`).join('|')
  const child = spawn(process.execPath, ['--experimental-vm-modules', ...jest, '-t', pattern], {
    stdio: ['ignore', 'pipe', 'ignore'],
    timeout: GIVE_UP_MS,
    killSignal: 'SIGKILL',
  })
  const output = await text(child.stdout)
  if (child.killed) throw new Error(`${file} did not end within ${GIVE_UP_MS / 1000} s`)
  const report = JSON.parse(output) as JestReport
  const results = report.testResults.flatMap(({ assertionResults }) => assertionResults)
  if (results.length === 0)
    throw new Error(`${file} cannot be run: ${report.testResults[0]?.message ?? 'it has no tests'}`)
  return results.filter(({ status }) => status === 'failed').map(({ fullName }) => fullName)
}

/** The part of Jest's report that is read here. */
interface JestReport {
  readonly testResults: readonly {
    readonly message: string
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[]
  }[]
}
