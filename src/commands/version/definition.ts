import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'

export const VERSION_DEFINITION = {
  about: 'Print the versions of this command and of the controller',
  usage: ['version'],
  description: [
    "Prints the version and commit of this command, and the folder of its manual. If the cluster responds within two seconds and a controller is the leader, it also prints the controller's build or image.",
  ],
  flags: [
    flag('--client', 'Do not contact the cluster.'),
    flag('--short', 'Print only the first line, and do not contact the cluster.'),
    ...COMMON_FLAGS,
  ],
} as const satisfies CommandDefinition

export type VersionFlag = FlagOf<typeof VERSION_DEFINITION>
