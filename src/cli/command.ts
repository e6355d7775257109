/** What defines a command. The parser, `--help`, completion and docs/reference/cli.md all use it. */
import type { CommandLine } from './command-line.ts'

export interface Flag {
  /** Without the dashes. */
  readonly name: string
  readonly short?: string
  /** Placeholder for the flag's value. Missing if it takes none. */
  readonly value?: string
  readonly description: string
  /** Another long name, which the help does not list. */
  readonly alias?: string
}

/**
 * What a command's file exports. `run` resolves with the exit code; `signal` aborts when the
 * process is asked to stop.
 */
export interface CommandModule {
  run(line: CommandLine, signal: AbortSignal): Promise<number>
}

export interface Command {
  /** One line for the list of commands. */
  readonly about: string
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
  /** Loads the code only when the command is called, so that the others start fast. */
  load(): Promise<CommandModule>
}

export type Commands = Readonly<Record<string, Command>>

type NamedCommand = readonly [name: string, command: Command]

export const listedCommands = (commands: Iterable<NamedCommand>): NamedCommand[] =>
  [...commands].filter(([, { isHidden }]) => isHidden !== true)

/** @param spelling such as `--yes` or `-o, --output json|yaml` */
export function flag(spelling: string, description: string): Flag {
  const [, short, name = '', value] = /^(?:-(\w), )?--(\S+)(?: (\S+))?$/.exec(spelling) ?? []
  return {
    name,
    ...(short === undefined ? {} : { short }),
    ...(value === undefined ? {} : { value }),
    description,
  }
}

/** @param spelling such as `-n` or `--namespace` */
export const findFlag = (spelling: string, flags: readonly Flag[]): Flag | undefined =>
  flags.find(
    ({ name, short, alias }) =>
      spelling === `--${name}` ||
      (short !== undefined && spelling === `-${short}`) ||
      (alias !== undefined && spelling === `--${alias}`),
  )
