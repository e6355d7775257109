import { commandsOf, GROUPS } from '../../../src/commands/all-commands.ts'

export const COMMANDS = commandsOf(GROUPS)
