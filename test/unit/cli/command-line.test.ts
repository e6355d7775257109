import { expect, test } from '@jest/globals'
import { GROUPS } from '../../../src/commands/all-commands.ts'
import { formatError } from '../../../src/cli/errors.ts'
import { helpText, overview } from '../../../src/cli/help.ts'
import { COMMANDS } from '../../support/cli/commands.ts'
import { lineOf } from '../../support/cli/line.ts'

const read = (...argv: string[]) => lineOf('status', argv)

function errorFor(argv: string[]): string | undefined {
  try {
    read(...argv)
    return undefined
  } catch (error) {
    return formatError(error)
  }
}

test('flags can be long or short, and can come between arguments', () => {
  expect(read('a', '-w', '-o', 'json', '--name=-x', 'b', '--', '--c')).toEqual({
    positionals: ['a', 'b', '--c'],
    values: { output: 'json', name: '-x' },
    lists: { output: ['json'], name: ['-x'] },
    flags: { watch: true },
  })
})

test.each([['-o', 'yaml'], ['-oyaml'], ['-o=yaml'], ['--output=yaml'], ['-wo', 'yaml']])(
  'a value can be written as in kubectl: %s',
  (...argv) => {
    expect(read(...argv).values).toEqual({ output: 'yaml' })
  },
)

test.each([
  [['--dry-run=client', '--yes=true'], { 'dry-run': true, yes: true }],
  [['--dry-run=none', '-y', '--yes=false'], {}],
])('%j turns flags on and off as in kubectl', (argv, flags) => {
  expect(lineOf('pause', argv).flags).toEqual(flags)
})

test('-f can be repeated, in each spelling, and keeps its order', () => {
  const { lists } = lineOf('rehearse', ['-f', 'a', '--filename=b', '-f', '-', '--file', 'c=d'])
  expect(lists).toEqual({ file: ['a', 'b', '-', 'c=d'] })
})

test.each([
  [
    ['--nope', '--other'],
    'unknown flag "--nope" (UnknownFlag). Valid flags: --watch, --all-namespaces, --exit-code, --output, --yes, --namespace, --context, --kubeconfig, --name, --timeout',
  ],
  [['--watch=1'], 'invalid value "1" for --watch: must be true or false (Usage)'],
  [['--watch=client'], 'invalid value "client" for --watch: must be true or false (Usage)'],
  [['--name'], 'flag --name needs a value (Usage)'],
  [
    ['--name', '--watch'],
    'flag --name needs a value (Usage). If the value starts with a dash, write --name=VALUE',
  ],
])('%j is rejected', (argv, message) => {
  expect(errorFor(argv)).toBe(`error: ${message}\n`)
})

test.each([
  ['drover', overview(GROUPS)],
  ...[...COMMANDS].map(([name, command]) => [name, helpText(command)]),
])('the help of %s fits in 80 columns', (_, text) => {
  expect(text.split('\n').filter((line) => line.length > 80)).toEqual([])
})
