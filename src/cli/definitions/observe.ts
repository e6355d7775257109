/** Commands that show rollouts. */
import { type Commands, flag } from '../command.ts'
import { COMMON_FLAGS, FLEET_FLAGS, EXIT_CODE } from '../shared-flags.ts'

export const OBSERVE = {
  status: {
    about: 'Show the progress of rollouts, what blocks them and what to do',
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
    load: () => import('../../commands/status/run.ts'),
  },
  view: {
    about: 'Serve the status as a web page on localhost',
    usage: ['view [PLAN…]'],
    description: [
      'Serves the status as a live, read-only web page on localhost until you press Ctrl-C. Other users of this machine can also open the page.',
    ],
    flags: [flag('--port N', 'Port to listen on. Defaults to any free port.'), ...FLEET_FLAGS],
    arguments: 'plan',
    load: () => import('../../commands/view/run.ts'),
  },
  explain: {
    about: 'Show why a node or a Plan is waiting, or which controller leads',
    usage: ['explain node NAME', 'explain plan NAME', 'explain controller'],
    description: [
      'Lists everything that blocks a node or a Plan. You can also write node/NAME or plan/NAME, or only the name of a node. "explain controller" shows which controller replica is the leader. It fails if there is no leader, or if you lack permission to read the resources that the controller reads.',
    ],
    flags: COMMON_FLAGS,
    load: () => import('../../commands/explain/run.ts'),
  },
  logs: {
    about: "Print the logs of a node's running or failed upgrade Job",
    usage: ['logs NODE'],
    description: [
      "Prints the log of every container of the node's last upgrade attempt, in the order in which they ran. If a log is gone or the node is down, prints the excerpt that Drover recorded, says where to look on the machine, and exits with code 1.",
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
    load: () => import('../../commands/logs/run.ts'),
  },
  history: {
    about: 'List past upgrades, rollbacks and restarts',
    usage: ['history [PLAN…]'],
    description: [
      'Lists the recorded rollouts, oldest first, with their versions, outcomes and failures. Each Plan keeps about 30. For the details of one, run "drover report --rollout ID".',
    ],
    flags: FLEET_FLAGS,
    arguments: 'plan',
    load: () => import('../../commands/history/run.ts'),
  },
  report: {
    about: 'Report a rollout, for a change ticket or a bug report',
    usage: ['report [PLAN…]', 'report --rollout ID', 'report --bundle FILE'],
    description: [
      'Prints the versions, outcome and times of the current or last rollout, with each node, failure and hold. The report says what the cluster no longer records. The default format is Markdown, which you can also request with "-o markdown".',
    ],
    flags: [
      flag('--rollout ID', 'Report this rollout. "drover history" lists the IDs.'),
      flag(
        '--bundle FILE',
        "Write a new JSON file for a bug report instead: builds, Plans, policies, records, events and logs, without Secrets' values or passwords. Read it before you share it.",
      ),
      ...FLEET_FLAGS,
    ],
    arguments: 'plan',
    load: () => import('../../commands/report/run.ts'),
  },
} as const satisfies Commands
