import { expect, test } from '@jest/globals'
import { readCommandLine } from '../../src/cli/command-line.ts'
import { COMMANDS } from '../../src/cli/commands.ts'
import { HELP, helpText } from '../../src/cli/help.ts'
import { formatError } from '../../src/cli/errors.ts'

const read = (...argv: string[]) => readCommandLine(argv, HELP.status.flags)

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
    flags: { watch: true },
  })
})

test.each([
  [
    ['--nope', '--other'],
    'unknown flag "--nope" (UnknownFlag). Valid flags: --watch, --output, --namespace, --name, --kubeconfig',
  ],
  [['--watch=1'], 'flag --watch does not take a value (Usage)'],
  [['--name'], 'flag --name needs a value (Usage)'],
  [
    ['--name', '--watch'],
    'flag --name needs a value (Usage). If the value starts with a dash, write --name=VALUE',
  ],
])('%j is rejected', (argv, message) => {
  expect(errorFor(argv)).toBe(`error: ${message}\n`)
})

test('every command has help, except simulate, which passes its arguments on', () => {
  expect([...Object.keys(HELP), 'simulate'].toSorted()).toEqual([...COMMANDS.keys()].toSorted())
})

test.each(Object.entries(HELP))('the help of %s fits in 100 columns', (_, help) => {
  expect(
    helpText(help)
      .split('\n')
      .filter((line) => line.length > 100),
  ).toEqual([])
})
