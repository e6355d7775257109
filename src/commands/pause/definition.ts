import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'
import { DRY_RUN_FLAG, REASON_FLAG } from '../../operate/actions/flags.ts'

export const PAUSE_DEFINITION = {
  about: 'Pause a Plan, but let running upgrade Jobs finish',
  examples: [
    ['pause agent-plan', 'Pause this Plan'],
    ['pause --all', 'Pause all Plans'],
  ],
  usage: ['pause PLAN…', 'pause --all'],
  description: [
    'Pauses a Plan. Upgrade Jobs that have started finish. Nodes that are being prepared or drained stay as they are, even if they are cordoned.',
  ],
  flags: [
    flag(
      '--all',
      'Pause every Plan in the namespace. Plans that are already paused keep their reason.',
    ),
    REASON_FLAG,
    DRY_RUN_FLAG,
    ...FLEET_FLAGS,
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type PauseFlag = FlagOf<typeof PAUSE_DEFINITION>
