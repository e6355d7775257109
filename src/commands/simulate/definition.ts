import type { CommandDefinition, FlagOf } from '../../cli/command.ts'

export const SIMULATE_DEFINITION = {
  about: 'Test the controller with faults in simulated clusters (needs the source code)',
  usage: ['simulate [flags]'],
  description: [
    'Runs "npm run simulate" in a checkout of the source code. See docs/development/testing.md for its flags.',
  ],
  flags: [],
  arguments: 'unparsed',
  printsHelp: true,
  isHidden: true,
} as const satisfies CommandDefinition

export type SimulateFlag = FlagOf<typeof SIMULATE_DEFINITION>
