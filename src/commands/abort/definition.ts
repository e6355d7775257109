import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'
import { DRY_RUN_FLAG } from '../../operate/actions/flags.ts'

export const ABORT_DEFINITION = {
  about: "Abort a Plan's rollout, but let running upgrade Jobs finish",
  usage: ['abort PLAN…'],
  description: [
    'Aborts the current rollout of a Plan. Upgrade Jobs that have started finish. Nodes that Drover has cordoned but not started to upgrade are uncordoned.',
  ],
  flags: [DRY_RUN_FLAG, ...FLEET_FLAGS],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type AbortFlag = FlagOf<typeof ABORT_DEFINITION>
