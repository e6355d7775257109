/**
 * How `.ci/run` and `.ci/full` count: a step that fails, skips a test or leaves no result must fail
 * the run.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, test } from '@jest/globals'

const folder = mkdtempSync(join(tmpdir(), 'drover-ci-'))
afterAll(() => rmSync(folder, { recursive: true }))
cpSync('.ci/steps.sh', join(folder, '.ci/steps.sh'))
mkdirSync(join(folder, 'bin'))
// Stands in for `npm run SCRIPT -- … --outputFile=FILE`.
const NPM =
  '#!/bin/sh\nfor last; do :; done\n[ -z "$REPORT" ] || echo "$REPORT" >"${last#*=}"\nexit "$CODE"\n'
writeFileSync(join(folder, 'bin/npm'), NPM, { mode: 0o755 })

writeFileSync(join(folder, '.gitignore'), '.cache\n')
execFileSync('git', ['init', '--quiet'], { cwd: folder })
beforeEach(() => rmSync(join(folder, '.cache'), { recursive: true, force: true }))

function runScript(names: string, steps: string, args: string[], env: Record<string, string>) {
  const script = `source .ci/steps.sh; steps=(${names}); choose_steps "$@"; ${steps}; summarize`
  const { status, stdout, stderr } = spawnSync('bash', ['--norc', '-c', script, 'full', ...args], {
    cwd: folder,
    encoding: 'utf8',
    env: { PATH: `${folder}/bin:${process.env['PATH']}`, ...env },
  })
  const ran = [...stdout.matchAll(/^=== (\w+): exit code/gm)].map(([, name]) => name)
  return { ran, last: stdout.trim().split('\n').at(-1), status, stdout, stderr }
}

function run(names: string, steps: string, env: Record<string, string> = {}) {
  const { last, status } = runScript(names, steps, [], env)
  return [last, status]
}

test.each([
  ['a b', 'step a true; step b true', '2 passed, 0 failed', 0],
  ['a b', 'step a false; step b true', '1 passed, 1 failed', 1],
  ['a b', 'step a true; script_step b echo 7 passed, 2 failed', '8 passed, 2 failed', 1],
  ['a', 'script_step a false', '0 passed, 1 failed', 1],
  ['a b', 'step a true & wait', '1 passed, 1 failed', 1],
  ['a', 'step a true; step b true & wait', '1 passed, 1 failed', 1],
])('steps %s: %s', (names, steps, line, code) => {
  expect(run(names, steps)).toEqual([line, code])
})

test('a step is charged its own CPU time, not that of a step beside it', () => {
  const busy = `node -e 'while (process.cpuUsage().user < 1.1e6) for (let i = 0; i < 1e6; i++);'`
  const idle = 'tail --pid=$! -f /dev/null'
  const { stdout } = runScript('a b', `step a ${busy} & step b ${idle}`, [], {})

  // The system time of the busy step depends on the machine.
  expect(stdout).toMatch(
    /^a +\d+ s +([1-9]\d*) CPU s +1 ok\nb +\d+ s +0 CPU s +1 ok\nThe steps took \1 CPU s\.$/m,
  )
})

describe('choosing steps', () => {
  const withB = (command: string, ...args: string[]) =>
    runScript('a b c', `step a true; step b ${command}; step c true`, args, {})

  test('named steps run alone and count once', () => {
    expect(withB('false', 'c', 'a', 'a')).toMatchObject({
      ran: ['a', 'c'],
      last: '2 passed, 0 failed',
    })
  })

  test('without --resume, an earlier pass does not count', () => {
    withB('true')
    expect(withB('false')).toMatchObject({ ran: ['a', 'b', 'c'], status: 1 })
  })

  test('--resume repeats the failed step, and counts all', () => {
    withB('false')
    expect(withB('false', '--resume')).toMatchObject({ ran: ['b'], last: '2 passed, 1 failed' })
    expect(withB('true', '--resume')).toMatchObject({ ran: ['b'], last: '3 passed, 0 failed' })
  })

  test('--resume continues a run that was killed', () => {
    withB('sh -c "kill -9 $$"')
    expect(withB('true', '--resume')).toMatchObject({ ran: ['b', 'c'], last: '3 passed, 0 failed' })
  })

  test('a second run is refused while the first is in progress', () => {
    const { stderr } = runScript('a', '(choose_steps); step a true', [], {})
    expect(stderr).toContain('Another run of .ci/full is in progress')
  })

  test('results of another tree never count', () => {
    withB('false')
    writeFileSync(join(folder, 'edited'), '')
    expect(withB('true', '--resume')).toMatchObject({
      ran: [],
      status: 2,
      stderr: expect.stringMatching(/^Files have changed.*bash .ci\/full b\n$/),
    })
    withB('true', 'b')
    expect(withB('true', '--resume').ran).toEqual(['a', 'c'])
  })

  test.each([
    ['d', 'There is no step "d". The steps are: a b c'],
    ['--resume', 'There is no run to resume'],
  ])('%s is refused', (argument, message) => {
    const stderr = expect.stringContaining(message)
    expect(withB('true', argument)).toMatchObject({ ran: [], status: 2, stderr })
  })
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
  expect(run('a', 'jest_step a test', env)).toEqual([line, line.endsWith(' 0 failed') ? 0 : 1])
})

describe('real distributions', () => {
  function runWith(release: string, argument: string) {
    const releases = join(folder, '.cache/my releases')
    mkdirSync(join(releases, release), { recursive: true })
    const env = { ...process.env, DROVER_TEST_RELEASES: releases }
    return spawnSync('bash', ['.ci/full', argument], { encoding: 'utf8', env })
  }

  test.each([
    ['v1.34.5+rke2r1', / rke2-undo .*install-bench/, /k3s-|applications-bench/],
    ['v1.34.5+k3s1', / k3s-undo .*applications-bench/, /rke2-|install-bench/],
  ])('a folder with %s adds only the steps that it can serve', (release, present, absent) => {
    const { stdout } = runWith(release, '--help')
    expect(stdout).toMatch(present)
    expect(stdout).not.toMatch(absent)
  })

  test('a folder without releases is refused', () => {
    const stderr = expect.stringContaining('has no release of RKE2 or K3s')
    expect(runWith('suc', '--help').status).toBe(0)
    expect(runWith('suc', 'rke2-undo')).toMatchObject({ status: 2, stderr })
  })
})
