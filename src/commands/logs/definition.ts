import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'

export const LOGS_DEFINITION = {
  about: "Print the logs of a node's running or failed upgrade Job",
  examples: [
    ['logs', 'Show why the only failed node failed'],
    ['logs agent-1 -f', 'Follow the upgrade of this node'],
  ],
  usage: ['logs [NODE]'],
  description: [
    "Prints the log of every container of the node's last upgrade attempt, in the order in which they ran. If a log is gone or the node is down, prints the excerpt that Drover recorded, says where to look on the machine, and exits with code 1. Without a name, shows the one node that has failed, and exits with code 2 if none or several have.",
  ],
  flags: [
    flag(
      '--plan NAME',
      'The Plan whose Job to show. Defaults to the Plan that is running on the node, then one that has failed on it, then the most recent one.',
    ),
    flag(
      '-f, --follow',
      'Stream the logs until the Job ends, and reconnect when the node or the API server restarts. Gives up after 30 minutes without a readable log.',
    ),
    flag(
      '--tail N',
      "Number of lines to show from the end of each container's log. Defaults to all.",
    ),
    ...COMMON_FLAGS,
  ],
  arguments: 'node',
} as const satisfies CommandDefinition

export type LogsFlag = FlagOf<typeof LOGS_DEFINITION>
