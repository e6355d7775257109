/** A parsed command line, and the errors about it, which cause exit code 2. */
import { DroverError, flagHint } from '../base/errors.ts'
import { nearestName } from './nearest-name.ts'

export class UsageError extends DroverError {
  constructor(message: string, hint?: string, { unknownFlag = false } = {}) {
    super(unknownFlag ? 'UnknownFlag' : 'Usage', message, { retry: 'never', hint })
  }
}

export const seeHelp = (command: string): string => `See "drover ${command} --help"`

/** Returns the hint for a word that is not one of `valid`. */
export function choicesHint(word: string, what: string, valid: readonly string[]): string {
  // Dashes would make short names look alike.
  const bare = (name: string): string => name.replace(/^-+/, '')
  const match = nearestName(bare(word), valid.map(bare))
  const nearest = valid.find((name) => bare(name) === match)
  const guess = nearest === undefined ? '' : `Did you mean ${nearest}? `
  return `${guess}Valid ${what}: ${valid.join(', ')}`
}

export const unknownCommand = (name: string, valid: readonly string[]): UsageError =>
  new UsageError(`unknown command ${JSON.stringify(name)}`, choicesHint(name, 'commands', valid))

export const invalidValue = (
  flag: string,
  value: string,
  expected: string,
  fix?: string,
): UsageError =>
  new UsageError(`invalid value ${JSON.stringify(value)} for --${flag}: must be ${expected}`, fix)

/** @param flag the flag whose value the argument seems to be */
export const unexpectedArgument = (command: string, argument: string, flag?: string): UsageError =>
  new UsageError(
    `unexpected argument ${JSON.stringify(argument)}`,
    flag === undefined ? seeHelp(command) : flagHint(flag, argument),
  )

export interface CommandLine {
  readonly positionals: readonly string[]
  /** The given flags that take a value, by name. The last value of a repeated flag counts. */
  readonly values: Readonly<Record<string, string | undefined>>
  /** All values of each flag, for flags that can be repeated. */
  readonly lists: Readonly<Record<string, readonly string[] | undefined>>
  /** The given flags that take no value, by name. */
  readonly flags: Readonly<Record<string, true | undefined>>
}
