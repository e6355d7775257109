import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'

export const HISTORY_DEFINITION = {
  about: 'List past upgrades, rollbacks and restarts',
  examples: [['history', 'List past rollouts']],
  usage: ['history [PLAN…]'],
  description: [
    'Lists the recorded rollouts, oldest first, with their versions, outcomes and failures. Each Plan keeps about 30. For the details of one, run "drover report --rollout ID".',
  ],
  flags: FLEET_FLAGS,
  arguments: 'plan',
} as const satisfies CommandDefinition

export type HistoryFlag = FlagOf<typeof HISTORY_DEFINITION>
