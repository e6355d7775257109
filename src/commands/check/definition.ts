import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'
import { flagForVersion, TO_FLAG } from '../../operate/planning/flags.ts'

export const CHECK_DEFINITION = {
  about: 'Check whether the cluster is ready for an upgrade',
  examples: [
    ['check', 'Check the cluster as it is'],
    ['check --to stable', 'Check an upgrade to the stable release'],
  ],
  usage: ['check [--to VERSION]', 'check --to VERSION --list-images'],
  description: [
    'Checks versions, etcd, nodes, drains, bundled charts and removed APIs, and prints a fix for each finding. It only reads, and works before Drover is installed. Exits with code 3 if it finds an error. On a terminal without --to, it also asks the public release channels for the next versions.',
  ],
  flags: [
    TO_FLAG,
    flag('--verbose', 'Also show what passed, the code of each finding, and all fixes.'),
    flag(
      '--list-images',
      "Check nothing, and print the images that Drover itself needs for that version, one per line. The release's own images are in its image list.",
    ),
    ...FLEET_FLAGS,
  ],
  arguments: 'none',
  flagFor: flagForVersion,
} as const satisfies CommandDefinition

export type CheckFlag = FlagOf<typeof CHECK_DEFINITION>
