/** Runs the command that the command line names, and turns its error into an exit code. */
import { DroverError } from '../base/errors.ts'
import { UsageError } from './command-line.ts'
import { formatError } from './errors.ts'

/**
 * What a command's file exports. `run` resolves with the exit code; `signal` aborts when the
 * process is asked to stop.
 */
export interface CommandModule {
  run(argv: readonly string[], signal: AbortSignal): Promise<number>
}

export interface Command {
  readonly about: string
  /** Loads the code only when the command is called, so that the controller starts fast. */
  load(): Promise<CommandModule>
}

export interface Output {
  out(text: string): void
  err(text: string): void
}

/** Errors about the command line itself, which cause exit code 2. */
const USAGE_ERRORS = ['UnknownFlag', 'BadFlag', 'MissingSetting', 'Usage']

/**
 * Runs the command that the command line names; without a command, the controller.
 * @returns the exit code: the command's own, 1 when it threw, 2 when the command line is invalid
 */
export async function dispatch(
  argv: readonly string[],
  commands: ReadonlyMap<string, Command>,
  controller: Command,
  version: string,
  output: Output,
  signal: AbortSignal,
): Promise<number> {
  const [first, ...rest] = argv
  if (first === 'help' || first === '--help' || first === '-h') {
    output.out(help(commands, controller))
    return 0
  }
  if (first === 'version' || first === '--version') {
    output.out(`drover ${version}\n`)
    return 0
  }
  const named = first !== undefined && !first.startsWith('-')
  const command = named ? commands.get(first) : controller
  try {
    if (command === undefined) {
      const valid = [...commands.keys()].join(', ')
      throw new UsageError(`unknown command ${JSON.stringify(first)}`, `Valid commands: ${valid}`)
    }
    const module = await command.load()
    return await module.run(named ? rest : argv, signal)
  } catch (error) {
    output.err(formatError(error))
    return error instanceof DroverError && USAGE_ERRORS.includes(error.code) ? 2 : 1
  }
}

function help(commands: ReadonlyMap<string, Command>, controller: Command): string {
  const width = Math.max(...[...commands.keys()].map((name) => name.length))
  const lines = [...commands].map(([name, { about }]) => `  ${name.padEnd(width)}  ${about}`)
  return [
    'Drover upgrades RKE2 and K3s clusters as specified by Plan resources.',
    '',
    'usage: drover [flags]',
    '       drover COMMAND [arguments]',
    '',
    `Without a command, drover ${controller.about}.`,
    '',
    'Commands:',
    ...lines,
    '',
    'Use "drover COMMAND --help" for more information about a command.',
    '',
  ].join('\n')
}
