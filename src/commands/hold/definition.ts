import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'
import { DRY_RUN_FLAG, REASON_FLAG, SELECTOR_FLAG } from '../../operate/actions/flags.ts'

export const HOLD_DEFINITION = {
  about: 'Put a node on hold, so that no Plan upgrades it',
  usage: ['hold NODE…', 'hold -l SELECTOR'],
  description: [
    'Puts a node on hold, so that no Plan starts to upgrade it. An existing hold keeps its reason, unless you name the node and give a new one.',
  ],
  flags: [SELECTOR_FLAG, REASON_FLAG, DRY_RUN_FLAG, ...COMMON_FLAGS],
  arguments: 'node',
} as const satisfies CommandDefinition

export type HoldFlag = FlagOf<typeof HOLD_DEFINITION>
