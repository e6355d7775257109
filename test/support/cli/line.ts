import { readCommandLine } from '../../../src/cli/parse-arguments.ts'
import { COMMANDS } from './commands.ts'

/** Parses arguments with the flags of a command. */
export const lineOf = (command: string, argv: readonly string[]) =>
  readCommandLine(argv, COMMANDS.get(command)!.flags)
