import { commandsOf } from '../../../src/cli/command.ts'
import { GROUPS } from '../../../src/commands/all-commands.ts'

export const COMMANDS = commandsOf(GROUPS)
