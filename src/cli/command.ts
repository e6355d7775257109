/** What defines a command. The parser, `--help`, completion and docs/reference/cli.md all use it. */
import type { AnyCommandLine } from './command-line.ts'
import type { Flag } from './flag.ts'

/**
 * What a command's run.ts exports. `run` resolves with the exit code; `signal` aborts when the
 * process is asked to stop.
 */
export interface CommandModule {
  run(line: AnyCommandLine, signal: AbortSignal): Promise<number>
}

export interface CommandDefinition {
  /** One line for the list of commands. */
  readonly about: string
  /** The help begins with these. The lines are without `drover`. */
  readonly examples?: readonly (readonly [line: string, purpose: string])[]
  /** The forms of the command line, without `drover`. */
  readonly usage: readonly string[]
  /** Paragraphs. */
  readonly description: readonly string[]
  readonly flags: readonly Flag[]
  /**
   * What the arguments name. They can then also be written as `node/NAME` or `plan/NAME`.
   * `unparsed` passes the whole command line on as arguments, for a command with its own parser.
   */
  readonly arguments?: 'node' | 'plan' | 'none' | 'unparsed'
  /** The help, completion and hints leave it out, because users do not type it. */
  readonly isHidden?: true
  /** The flag that a user has probably left out before an unexpected argument. */
  readonly flagFor?: (argument: string) => string | undefined
  /** `run` gets `--help` too, because only it knows the flags. */
  readonly printsHelp?: true
}

export type FlagOf<Definition extends CommandDefinition> = Definition['flags'][number]

export interface Command extends CommandDefinition {
  /** Loads the code only when the command is called, so that the others start fast. */
  load(): Promise<CommandModule>
}

export type Commands = Readonly<Record<string, Command>>

type NamedCommand = readonly [name: string, command: Command]

export const listedCommands = (commands: Iterable<NamedCommand>): NamedCommand[] =>
  [...commands].filter(([, { isHidden }]) => isHidden !== true)

export const commandsOf = (
  groups: Readonly<Record<string, Commands>>,
): ReadonlyMap<string, Command> =>
  new Map(Object.values(groups).flatMap((group) => Object.entries(group)))
