/** Parses a command's arguments. Invalid ones cause an error with exit code 2. */
import { parseArgs } from 'node:util'
import { DroverError } from '../base/errors.ts'
import type { Flag } from './help.ts'

export class UsageError extends DroverError {
  constructor(message: string, hint?: string, { unknownFlag = false } = {}) {
    super(unknownFlag ? 'UnknownFlag' : 'Usage', message, { retry: 'never', hint })
  }
}

export const seeHelp = (command: string): string => `See "drover ${command} --help"`

export const invalidValue = (flag: string, value: string, expected: string): UsageError =>
  new UsageError(`invalid value ${JSON.stringify(value)} for --${flag}: must be ${expected}`)

export const unexpectedArgument = (command: string, argument: string): UsageError =>
  new UsageError(`unexpected argument ${JSON.stringify(argument)}`, seeHelp(command))

export interface CommandLine {
  readonly positionals: readonly string[]
  /** The given flags that take a value, by name. */
  readonly values: Readonly<Record<string, string | undefined>>
  /** The given flags that take no value, by name. */
  readonly flags: Readonly<Record<string, true | undefined>>
}

/** @throws UsageError for the first invalid argument */
export function readCommandLine(argv: readonly string[], known: readonly Flag[]): CommandLine {
  const longForms = new Map(
    known.flatMap(({ name, short }) => (short === undefined ? [] : [[`-${short}`, `--${name}`]])),
  )
  // Not strict, because Node's own errors do not name the valid flags.
  const { tokens, positionals } = parseArgs({
    args: argv.map((argument) => longForms.get(argument) ?? argument),
    options: Object.fromEntries(
      known.map(({ name, value }) => [name, { type: value === undefined ? 'boolean' : 'string' }]),
    ),
    strict: false,
    tokens: true,
  })
  const values: Record<string, string> = {}
  const flags: Record<string, true> = {}
  for (const token of tokens) {
    if (token.kind !== 'option') continue
    const { name, rawName, value, inlineValue } = token
    const flag = known.find((candidate) => candidate.name === name)
    if (flag === undefined) {
      const valid = known.map((candidate) => `--${candidate.name}`).join(', ')
      throw new UsageError(`unknown flag ${JSON.stringify(rawName)}`, `Valid flags: ${valid}`, {
        unknownFlag: true,
      })
    }
    if (flag.value === undefined) {
      if (value !== undefined) throw new UsageError(`flag --${name} does not take a value`)
      flags[name] = true
    } else if (value === undefined) throw new UsageError(`flag --${name} needs a value`)
    else if (!inlineValue && /^-./s.test(value)) {
      // In `--reason --dry-run`, the second flag must not become the reason.
      const hint = `If the value starts with a dash, write --${name}=VALUE`
      throw new UsageError(`flag --${name} needs a value`, hint)
    } else values[name] = value
  }
  return { positionals, values, flags }
}

/** @throws UsageError when `--output` names another format */
export function wantsJson({ values: { output } }: CommandLine): boolean {
  if (output !== undefined && output !== 'json') throw invalidValue('output', output, 'json')
  return output === 'json'
}
