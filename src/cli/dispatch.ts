/** Runs the command that the command line names, and turns its error into an exit code. */
import { DroverError, TransportError } from '../base/errors.ts'
import { type Command, type Commands, commandsOf, listedCommands } from './command.ts'
import { commandIndex, isHelpFlag } from './command-index.ts'
import { type AnyCommandLine, unexpectedArgument, unknownCommand } from './command-line.ts'
import { formatError } from './errors.ts'
import { helpText, overview } from './help.ts'
import { nameIn } from './references.ts'

export interface CliProgram {
  readonly groups: Readonly<Record<string, Commands>>
  /** Runs when the command line names no command. */
  readonly byDefault: 'controller' | 'help'
  /** The columns of the terminal that shows errors, if one does. */
  readonly errorWidth?: number | undefined
  out(text: string): void
  err(text: string): void
}

/** Errors about the command line itself, which cause exit code 2. */
const USAGE_ERRORS = ['UnknownFlag', 'BadFlag', 'MissingSetting', 'Usage']

const NO_COMMAND =
  'Without a command, this runs the controller. For commands, see "drover --help".\n'

/**
 * @returns the exit code: the command's own, 1 when it threw, 2 when the command line is invalid
 */
export async function dispatch(
  argv: readonly string[],
  program: CliProgram,
  signal: AbortSignal,
): Promise<number> {
  try {
    return await execute(argv, program, signal)
  } catch (error) {
    const interrupted =
      signal.aborted &&
      (error === signal.reason || (error instanceof TransportError && error.code === 'Aborted'))
    const shown = interrupted ? new TransportError('Aborted', 'interrupted') : error
    program.err(formatError(shown, program.errorWidth))
    if (!(error instanceof DroverError && USAGE_ERRORS.includes(error.code))) return 1
    // Someone who follows the error's advice would start a controller on their own machine.
    if (commandIndex(argv, commandsOf(program.groups)) === -1) program.err(NO_COMMAND)
    return 2
  }
}

async function execute(
  argv: readonly string[],
  program: CliProgram,
  signal: AbortSignal,
): Promise<number> {
  const commands = commandsOf(program.groups)
  if (argv[0] === '__complete') {
    const { answer } = await import('./completion/answer.ts')
    program.out(await answer(argv.slice(1), commands, signal))
    return 0
  }
  const commandNamed = (name: string): Command => {
    const command = commands.get(name)
    if (command !== undefined) return command
    throw unknownCommand(name, [...listedCommands(commands).map(([listed]) => listed), 'help'])
  }
  const index = commandIndex(argv, commands)
  const rest = argv.filter((_, position) => position !== index)
  const wantsHelp = beforeDashes(rest).some(isHelpFlag)
  const fallback = wantsHelp ? 'help' : argv[0] === '--version' ? 'version' : program.byDefault
  const name = argv[index] ?? fallback
  if (name === 'help') {
    const topic = index === -1 ? undefined : rest[commandIndex(rest, commands)]
    program.out(topic === undefined ? overview(program.groups) : helpText(commandNamed(topic)))
    return 0
  }
  const command = commandNamed(name)
  if (wantsHelp && command.printsHelp !== true) {
    program.out(helpText(command))
    return 0
  }
  const line = await parse(name, command, index === -1 && name === 'version' ? ['--short'] : rest)
  return (await command.load()).run(line, signal)
}

const beforeDashes = (argv: readonly string[]): readonly string[] =>
  argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv

async function parse(
  name: string,
  command: Command,
  argv: readonly string[],
): Promise<AnyCommandLine> {
  const kind = command.arguments
  if (kind === 'unparsed') return { positionals: argv, values: {}, lists: {}, flags: {} }
  const { readCommandLine } = await import('./parse-arguments.ts')
  const line = readCommandLine(argv, command.flags)
  if (kind === 'node' || kind === 'plan')
    return { ...line, positionals: line.positionals.map((argument) => nameIn(argument, kind)) }
  const [argument] = line.positionals
  if (kind === 'none' && argument !== undefined)
    throw unexpectedArgument(name, argument, command.flagFor?.(argument))
  return line
}
