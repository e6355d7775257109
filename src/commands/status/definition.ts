import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { EXIT_CODE, FLEET_FLAGS } from '../../cli/shared-flags.ts'

export const STATUS_DEFINITION = {
  about: 'Show the progress of rollouts, what blocks them and what to do',
  examples: [
    ['status', 'Show all rollouts'],
    ['status --watch', 'Keep following them'],
  ],
  usage: ['status [PLAN…]'],
  description: [
    'Shows the progress of rollouts, when they will finish, what blocks them and how to unblock them.',
  ],
  flags: [
    flag(
      '-w, --watch',
      'Watch for changes. If the output is not a terminal, print one line per change. With --exit-code, stop when the rollouts are complete, have failed or are stalled.',
    ),
    flag('-A, --all-namespaces', 'Show each namespace that has Plans, once.'),
    EXIT_CODE,
    ...FLEET_FLAGS,
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type StatusFlag = FlagOf<typeof STATUS_DEFINITION>
