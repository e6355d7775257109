/** A parsed command line, and the errors about it, which cause exit code 2. */
import { DroverError, flagHint } from '../base/errors.ts'
import type { Flag, SwitchFlag, ValueFlag } from './flag.ts'
import { nearestName } from './nearest-name.ts'
import type { CommonFlag } from './shared-flags.ts'

export class UsageError extends DroverError {
  constructor(message: string, hint?: string, { unknownFlag = false } = {}) {
    super(unknownFlag ? 'UnknownFlag' : 'Usage', message, { retry: 'never', hint })
  }
}

export const seeHelp = (name: string): string => `See "drover ${name} --help"`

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

export type ValueName<Known> = Known extends ValueFlag<infer Name> ? Name : never
export type SwitchName<Known> = Known extends SwitchFlag<infer Name> ? Name : never

type ByName<Name extends string, Value> = { readonly [Key in Name]?: Value | undefined }

/** Only the flags in `Known` can be read. */
export interface CommandLine<Known extends Flag = CommonFlag> {
  readonly positionals: readonly string[]
  /** The given flags that take a value, by name. The last value of a repeated flag counts. */
  readonly values: ByName<ValueName<Known>, string>
  /** All values of each flag, for flags that can be repeated. */
  readonly lists: ByName<ValueName<Known>, readonly string[]>
  /** The given flags that take no value, by name. */
  readonly flags: ByName<SwitchName<Known>, true>
}

/** For code that parses the line of any command. */
export type AnyCommandLine = CommandLine<ValueFlag<string> | SwitchFlag<string>>
