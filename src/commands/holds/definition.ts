import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'

export const HOLDS_DEFINITION = {
  about: 'List the nodes on hold and the Plans that are paused or aborted',
  usage: ['holds'],
  description: [
    "Lists everything that operators have stopped, with the reasons: nodes on hold, paused and aborted Plans, and a hold on the Plans' namespace.",
  ],
  flags: COMMON_FLAGS,
  arguments: 'none',
} as const satisfies CommandDefinition

export type HoldsFlag = FlagOf<typeof HOLDS_DEFINITION>
