import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'
import { DRY_RUN_FLAG } from '../../operate/actions/flags.ts'

export const START_DEFINITION = {
  about: 'Start a waiting release now, once, without editing the policy',
  usage: ['start [PLAN…]', 'start --cancel [PLAN…]'],
  description: [
    "Starts the newest waiting release that is not blocked, on all Plans that wait for it. The release skips the RolloutPolicy's minAge and stagger, the soak of the current version, and the maintenance windows. Also starts a Plan that waits only for its window. Exclusions, pauses, holds, approvals, gates and safety checks still apply.",
    "If you name Plans, the others keep their schedule. The agents' Plan cannot start before the servers' Plan.",
    'The request lasts until the Plan is complete, or you cancel it or abort the Plan. It skips the maintenance windows for 24 hours; to extend that, run the command again. The next release waits as usual, and so does a node that joins later.',
  ],
  flags: [
    flag('--version VERSION', 'The waiting release to start. Defaults to the newest one.'),
    flag('--in-window', 'Still wait for a maintenance window.'),
    flag(
      '--cancel',
      'Cancel the request. A rollout that has begun continues in the maintenance windows.',
    ),
    DRY_RUN_FLAG,
    ...COMMON_FLAGS,
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type StartFlag = FlagOf<typeof START_DEFINITION>
