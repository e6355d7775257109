import { expect, test } from '@jest/globals'
import type { CommandLine } from '../../../src/cli/command-line.ts'
import { flag } from '../../../src/cli/flag.ts'
import { readCommandLine } from '../../../src/cli/parse-arguments.ts'

test.each(['-m --max N', '--label KEY VALUE'] as const)('%s is refused as a spelling', (text) => {
  expect(() => flag(text, '')).toThrow(text)
})

test('the compiler knows the name of each flag, and whether it takes a value', () => {
  const known = [flag('-m, --max N', ''), flag('--all', '')]
  const line: CommandLine<(typeof known)[number]> = readCommandLine(['-m', '3', '--all'], known)
  expect([line.values['max'], line.flags['all']]).toEqual(['3', true])
  // @ts-expect-error There is no such flag.
  expect(line.values['maximum']).toBeUndefined()
  // @ts-expect-error This flag takes a value.
  expect(line.flags['max']).toBeUndefined()
})
