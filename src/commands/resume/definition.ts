import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'
import { DRY_RUN_FLAG } from '../../operate/actions/flags.ts'

export const RESUME_DEFINITION = {
  about: 'Resume a Plan that is paused or aborted, or has lost its policy',
  examples: [
    ['resume agent-plan', 'Continue this Plan'],
    ['resume --all', 'Undo "drover pause --all"'],
  ],
  usage: ['resume PLAN…', 'resume --all'],
  description: [
    'Resumes a Plan that was paused or aborted. If the Plan is blocked because its RolloutPolicy was deleted, lets the Plan continue without that policy.',
  ],
  flags: [
    flag(
      '--all',
      'Undo "drover pause --all". Plans that were paused by name, are aborted or have lost their RolloutPolicy stay stopped.',
    ),
    DRY_RUN_FLAG,
    ...FLEET_FLAGS,
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type ResumeFlag = FlagOf<typeof RESUME_DEFINITION>
