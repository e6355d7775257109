import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'
import { DRY_RUN_FLAG } from '../../operate/actions/flags.ts'

export const RETRY_DEFINITION = {
  about: 'Retry the failed nodes of a Plan, or one of them',
  examples: [
    ['retry', 'Retry the only failed node'],
    ['retry --node agent-1', 'Retry this node'],
    ['retry agent-plan', "Retry this Plan's failed nodes and gates"],
  ],
  usage: ['retry [PLAN…]', 'retry --node NODE'],
  description: [
    'Retries the upgrade on failed or quarantined nodes, and runs failed gates (checks defined in the RolloutPolicy) again. If the Plan is blocked because etcd may have been restored from a snapshot, lets the Plan continue. Without a name, retries only the one node that has failed, and exits with code 2 if none or several have.',
  ],
  flags: [
    flag('--node NODE', 'Retry only this node. Can be repeated.'),
    DRY_RUN_FLAG,
    ...FLEET_FLAGS,
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type RetryFlag = FlagOf<typeof RETRY_DEFINITION>
