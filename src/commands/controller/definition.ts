import type { CommandDefinition, FlagOf } from '../../cli/command.ts'

export const CONTROLLER_DEFINITION = {
  about: 'Run the controller',
  usage: ['controller [flags]'],
  description: [
    'Runs the controller, as "drover" without a command does in a pod or script. See docs/reference/settings.md for its flags and environment variables.',
  ],
  flags: [],
  arguments: 'unparsed',
} as const satisfies CommandDefinition

export type ControllerFlag = FlagOf<typeof CONTROLLER_DEFINITION>
