import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'

export const DEMO_DEFINITION = {
  about: 'Upgrade a simulated cluster and show the progress',
  usage: ['demo'],
  description: ['Upgrades a simulated cluster in about a minute and shows the progress.'],
  flags: [
    flag(
      '--keep',
      'After the upgrade, keep the cluster and a controller running until you press Ctrl-C, and print exercises. See docs/quick-start.md.',
    ),
    flag(
      '--fleet',
      'Show three rings of clusters instead. A good release passes through all of them, and a bad one stops in the first.',
    ),
  ],
  arguments: 'none',
} as const satisfies CommandDefinition

export type DemoFlag = FlagOf<typeof DEMO_DEFINITION>
