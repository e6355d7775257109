/** Commands that stop and continue rollouts. */
import type { ActionName } from '../../commands/shared/actions/action.ts'
import { type CommandModule, type Commands, flag } from '../command.ts'
import { COMMON_FLAGS, FLEET_FLAGS, RELEASE_ALL_FLAGS } from '../shared-flags.ts'

const REASON = flag('--reason TEXT', 'Reason for this action, to be shown by "drover status".')
const DRY_RUN = flag(
  '--dry-run',
  'Print what would happen and the equivalent kubectl command, without changing anything.',
)

const SELECTOR = flag(
  '-l, --selector SELECTOR',
  'Select the nodes by label instead of by name, such as topology.kubernetes.io/zone=a.',
)

const action = (name: ActionName) => async (): Promise<CommandModule> =>
  (await import('../../commands/shared/actions/perform.ts')).actionCommand(name)

export const CONTROL = {
  pause: {
    about: 'Pause a Plan, but let running upgrade Jobs finish',
    usage: ['pause PLAN…', 'pause --all'],
    description: [
      'Pauses a Plan. Upgrade Jobs that have started finish. Nodes that are being prepared or drained stay as they are, even if they are cordoned.',
    ],
    flags: [
      flag(
        '--all',
        'Pause every Plan in the namespace. Plans that are already paused keep their reason.',
      ),
      REASON,
      DRY_RUN,
      ...FLEET_FLAGS,
    ],
    arguments: 'plan',
    load: action('pause'),
  },
  resume: {
    about: 'Resume a Plan that is paused or aborted, or has lost its policy',
    usage: ['resume PLAN…', 'resume --all'],
    description: [
      'Resumes a Plan that was paused or aborted. If the Plan is blocked because its RolloutPolicy was deleted, lets the Plan continue without that policy.',
    ],
    flags: [
      flag(
        '--all',
        'Undo "drover pause --all". Plans that were paused by name, are aborted or have lost their RolloutPolicy stay stopped.',
      ),
      DRY_RUN,
      ...FLEET_FLAGS,
    ],
    arguments: 'plan',
    load: action('resume'),
  },
  start: {
    about: 'Start a waiting release now, once, without editing the policy',
    usage: ['start [PLAN…]', 'start --cancel [PLAN…]'],
    description: [
      "Starts the newest waiting release that is not blocked, on all Plans that wait for it. The release skips the RolloutPolicy's minAge and stagger, the soak of the current version, and the maintenance windows. Also starts a Plan that waits only for its window. Exclusions, pauses, holds, approvals, gates and safety checks still apply.",
      "If you name Plans, the others keep their schedule. The agents' Plan cannot start before the servers' Plan.",
      'The request lasts until the Plan is complete, or you cancel it or abort the Plan. It skips the maintenance windows for 24 hours; to extend that, run the command again. The next release waits as usual, and so does a node that joins later.',
    ],
    flags: [
      flag('--version VERSION', 'The waiting release to start. Defaults to the newest one.'),
      flag('--in-window', 'Still wait for a maintenance window.'),
      flag(
        '--cancel',
        'Cancel the request. A rollout that has begun continues in the maintenance windows.',
      ),
      DRY_RUN,
      ...COMMON_FLAGS,
    ],
    arguments: 'plan',
    load: () => import('../../commands/start/run.ts'),
  },
  approve: {
    about: 'Approve a wave (a group of nodes), so that the next one starts',
    usage: ['approve PLAN…'],
    description: [
      'Approves a wave (a group of nodes in a RolloutPolicy), so that the rollout continues with the next wave.',
    ],
    flags: [
      flag(
        '--wave NAME',
        'Name of the wave (group of nodes) to approve. Defaults to the wave that is awaiting approval.',
      ),
      DRY_RUN,
      ...FLEET_FLAGS,
    ],
    arguments: 'plan',
    load: action('approve'),
  },
  retry: {
    about: 'Retry the failed nodes of a Plan, or one of them',
    usage: ['retry PLAN…', 'retry --node NODE'],
    description: [
      'Retries the upgrade on failed or quarantined nodes, and runs failed gates (checks defined in the RolloutPolicy) again. If the Plan is blocked because etcd may have been restored from a snapshot, lets the Plan continue.',
    ],
    flags: [flag('--node NODE', 'Retry only this node. Can be repeated.'), DRY_RUN, ...FLEET_FLAGS],
    arguments: 'plan',
    load: action('retry'),
  },
  abort: {
    about: "Abort a Plan's rollout, but let running upgrade Jobs finish",
    usage: ['abort PLAN…'],
    description: [
      'Aborts the current rollout of a Plan. Upgrade Jobs that have started finish. Nodes that Drover has cordoned but not started to upgrade are uncordoned.',
    ],
    flags: [DRY_RUN, ...FLEET_FLAGS],
    arguments: 'plan',
    load: action('abort'),
  },
  hold: {
    about: 'Put a node on hold, so that no Plan upgrades it',
    usage: ['hold NODE…', 'hold -l SELECTOR'],
    description: [
      'Puts a node on hold, so that no Plan starts to upgrade it. An existing hold keeps its reason, unless you name the node and give a new one.',
    ],
    flags: [SELECTOR, REASON, DRY_RUN, ...COMMON_FLAGS],
    arguments: 'node',
    load: action('hold'),
  },
  release: {
    about: 'Remove the hold from a node, so that Plans can upgrade it again',
    usage: ['release NODE…', 'release -l SELECTOR'],
    description: [
      'Removes the hold that "drover hold" put on a node, so that Plans can upgrade the node again.',
      'Running this command without a node or a selector is deprecated; use "drover uninstall" instead. In that form, it uncordons the nodes that Drover cordoned, stops counting them toward their Plans\' concurrency, and releases the kured reboot lock if Drover holds it. Stop the controller first. On a terminal, it asks for confirmation.',
    ],
    flags: [SELECTOR, DRY_RUN, ...RELEASE_ALL_FLAGS, ...COMMON_FLAGS],
    arguments: 'node',
    load: action('release'),
  },
  holds: {
    about: 'List the nodes on hold and the Plans that are paused or aborted',
    usage: ['holds'],
    description: [
      "Lists everything that operators have stopped, with the reasons: nodes on hold, paused and aborted Plans, and a hold on the Plans' namespace.",
    ],
    flags: COMMON_FLAGS,
    arguments: 'none',
    load: () => import('../../commands/holds/run.ts'),
  },
} as const satisfies Commands
