import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'
import { DRY_RUN_FLAG, SELECTOR_FLAG } from '../../operate/actions/flags.ts'

/** Of the deprecated `drover release` without a node. */
export const RELEASE_ALL_FLAGS = [
  flag(
    '--all',
    'Also delete what Drover has recorded about failed nodes, rollouts and upgrades in progress. Running upgrade Jobs continue. Valid only if no node is specified.',
  ),
  flag(
    '--force',
    'Continue even if a controller still holds the leader election Lease. Valid only if no node is specified.',
  ),
]

export const RELEASE_DEFINITION = {
  about: 'Remove the hold from a node, so that Plans can upgrade it again',
  usage: ['release NODE…', 'release -l SELECTOR'],
  description: [
    'Removes the hold that "drover hold" put on a node, so that Plans can upgrade the node again.',
    'Running this command without a node or a selector is deprecated; use "drover uninstall" instead. In that form, it uncordons the nodes that Drover cordoned, stops counting them toward their Plans\' concurrency, and releases the kured reboot lock if Drover holds it. Stop the controller first. On a terminal, it asks for confirmation.',
  ],
  flags: [SELECTOR_FLAG, DRY_RUN_FLAG, ...RELEASE_ALL_FLAGS, ...COMMON_FLAGS],
  arguments: 'node',
} as const satisfies CommandDefinition

export type ReleaseFlag = FlagOf<typeof RELEASE_DEFINITION>
