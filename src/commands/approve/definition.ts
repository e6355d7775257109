import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'
import { DRY_RUN_FLAG } from '../../operate/actions/flags.ts'

export const APPROVE_DEFINITION = {
  about: 'Approve a wave (a group of nodes), so that the next one starts',
  usage: ['approve PLAN…'],
  description: [
    'Approves a wave (a group of nodes in a RolloutPolicy), so that the rollout continues with the next wave.',
  ],
  flags: [
    flag(
      '--wave NAME',
      'Name of the wave (group of nodes) to approve. Defaults to the wave that is awaiting approval.',
    ),
    DRY_RUN_FLAG,
    ...FLEET_FLAGS,
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type ApproveFlag = FlagOf<typeof APPROVE_DEFINITION>
