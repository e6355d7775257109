import { spawnSync } from 'node:child_process'
import { expect, test } from '@jest/globals'
import { payloadOptions } from '../../../../src/commands/payload/run.ts'
import { documentedKeys, keysOf } from '../../../support/docs/json-keys.ts'
import { plan } from '../../../support/validate/kit.ts'
import { lineOf } from '../../../support/cli/line.ts'

/** The kubeconfig is not one, so a command that reads it fails. */
function drover(spec: object, ...args: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, ['dist/main.js', ...args], {
    input: `# A comment\n${JSON.stringify(plan(spec))}`,
    env: { KUBECONFIG: 'LICENSE' },
    encoding: 'utf8',
  })
  return { status, stdout, stderr }
}

test('an error is printed with its place and its fix, and fails the command', () => {
  expect(drover({ concurrency: '2' }, 'validate', '-f', '-')).toEqual({
    status: 1,
    stdout:
      'Read from <stdin>: Plan all\n' +
      '<stdin>:2: error: Plan all: spec.concurrency: invalid value "2". Use 2, without quotes (InvalidFile)\n' +
      '1 error, 0 warnings\n',
    stderr: '',
  })
})

test('a warning fails the command only with --strict', () => {
  const warned = { version: 'v1.33.4' }
  expect(drover(warned, 'validate', '-f', '-').status).toBe(0)
  const { status, stdout } = drover(warned, 'validate', '-f', '-', '--strict', '-o', 'JSON')
  const result: unknown = JSON.parse(stdout)
  expect(status).toBe(1)
  expect(result).toMatchObject({
    valid: false,
    objects: [{ kind: 'Plan', name: 'all', file: '<stdin>', line: 2 }],
    problems: [{ severity: 'warning', code: 'VersionFormat', line: 2 }],
  })
  expect(keysOf(result)).toEqual(documentedKeys('validate'))
})

test.each([
  [['validate'], 'Name a file or directory with -f'],
  [['sandbox', '--version', '1.33.4'], 'Use "v1.33.4+rke2r1"'],
])('%j is an invalid command line: %s', (args, hint) => {
  expect(drover({}, ...args)).toMatchObject({ status: 2, stderr: expect.stringContaining(hint) })
})

test('a flag for a duration names the form to use', () => {
  expect(() => payloadOptions(lineOf('payload', ['--timeout', '5 min']), {})).toThrow(
    expect.objectContaining({ hint: 'Use "5m"' }),
  )
})
