import { commandsOf, GROUPS } from '../../../src/cli/commands.ts'

export const COMMANDS = commandsOf(GROUPS)
