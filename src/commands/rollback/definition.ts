import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'
import { ROLLOUT_FLAGS } from '../../operate/execution/flags.ts'

export const ROLLBACK_DEFINITION = {
  about: 'Undo the last upgrade, or print the steps of a restore',
  examples: [
    ['rollback', 'Undo the last upgrade'],
    ['rollback agent-plan', 'Roll back only the nodes of this Plan'],
  ],
  usage: ['rollback [PLAN…]', 'rollback --restore'],
  description: [
    'Returns to the version that the last rollout came from, whether that rollout is complete, half done or failed. Like "drover upgrade", it checks, rehearses, asks and watches, and has the same exit codes. The Plans do not install the bad release again; those on a channel take the next one.',
    'Servers can go back only within one minor version. Otherwise the command prints the steps of a restore for this cluster, and exits with code 3. Name a Plan to roll back only its nodes, such as the agents. For Plans from Git, it prints the change to make. See docs/rollback.md.',
  ],
  flags: [
    flag('--to VERSION', 'The release to return to. Defaults to the one before the last rollout.'),
    flag('--in-window', 'Wait for a maintenance window.'),
    flag('--skip-gates', "Do not wait for the RolloutPolicy's NodeStart and NodeEnd gates."),
    flag(
      '--restore',
      'Print the steps of a restore even if a rollback is possible. Changes nothing.',
    ),
    ...ROLLOUT_FLAGS,
    ...COMMON_FLAGS,
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type RollbackFlag = FlagOf<typeof ROLLBACK_DEFINITION>
