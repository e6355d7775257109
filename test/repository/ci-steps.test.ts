/**
 * How `.ci/run` and `.ci/full` count: a step that fails, skips a test or leaves no result must fail
 * the run.
 */
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'

const folder = mkdtempSync(join(tmpdir(), 'drover-ci-'))
afterAll(() => rmSync(folder, { recursive: true }))
cpSync('.ci/steps.sh', join(folder, '.ci/steps.sh'))
mkdirSync(join(folder, 'bin'))
// Stands in for `npm run SCRIPT -- … --outputFile=FILE`.
const NPM =
  '#!/bin/sh\nfor last; do :; done\n[ -z "$REPORT" ] || echo "$REPORT" >"${last#*=}"\nexit "$CODE"\n'
writeFileSync(join(folder, 'bin/npm'), NPM, { mode: 0o755 })

function run(steps: string, env: Record<string, string> = {}) {
  const { status, stdout } = spawnSync('bash', ['-c', `source .ci/steps.sh; ${steps}; summarize`], {
    cwd: folder,
    encoding: 'utf8',
    env: { PATH: `${folder}/bin:${process.env['PATH']}`, ...env },
  })
  return [stdout.trim().split('\n').at(-1), status]
}

test.each([
  ['step a true; step b true', '2 passed, 0 failed', 0],
  ['step a false; step b true', '1 passed, 1 failed', 1],
  ['step a true; script_step b echo 7 passed, 2 failed', '8 passed, 2 failed', 1],
  ['script_step a false', '0 passed, 1 failed', 1],
  ['steps+=(a b); execute a true & wait', '1 passed, 1 failed', 1],
])('%s', (steps, line, code) => {
  expect(run(steps)).toEqual([line, code])
})

const PASSED = {
  numTotalTests: 3,
  numPassedTests: 3,
  numFailedTests: 0,
  numPendingTests: 0,
  numTodoTests: 0,
  numRuntimeErrorTestSuites: 0,
}

test.each([
  ['all tests pass', PASSED, 0, '3 passed, 0 failed'],
  ['two tests fail', { ...PASSED, numPassedTests: 1, numFailedTests: 2 }, 1, '1 passed, 2 failed'],
  [
    'a test is skipped',
    { ...PASSED, numPassedTests: 2, numPendingTests: 1 },
    0,
    '2 passed, 1 failed',
  ],
  ['a reporter fails the run', PASSED, 1, '3 passed, 1 failed'],
  [
    'there are no tests',
    { ...PASSED, numTotalTests: 0, numPassedTests: 0 },
    0,
    '0 passed, 1 failed',
  ],
  ['there is no report', undefined, 0, '0 passed, 1 failed'],
])('a Jest step in which %s', (_, report, code, line) => {
  const env = { REPORT: JSON.stringify(report) ?? '', CODE: String(code) }
  expect(run('jest_step a test', env)).toEqual([line, line.endsWith(' 0 failed') ? 0 : 1])
})
