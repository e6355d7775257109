/** Commands that prepare and start an upgrade. */
import { type Commands, flag } from './command.ts'
import { COMMON_FLAGS, FLEET_FLAGS, EXIT_CODE, FILE, RECURSIVE } from './shared-flags.ts'

export const PREPARE = {
  check: {
    about: 'Check whether the cluster is ready for an upgrade',
    usage: ['check [--to VERSION]'],
    description: [
      'Checks versions, etcd, nodes, drains, bundled charts and removed APIs, and prints a fix for each finding. It only reads, and works before Drover is installed. Exits with code 3 if it finds an error.',
    ],
    flags: [
      flag('--to VERSION', 'The version to upgrade to, such as v1.35.6+rke2r1.'),
      ...FLEET_FLAGS,
    ],
    arguments: 'none',
    load: () => import('../check.ts'),
  },
  validate: {
    about: 'Check files of Plans and RolloutPolicies, without a cluster',
    usage: ['validate -f PATH'],
    description: [
      'Reports what the API server or the controller would refuse as errors, and what is legal but probably wrong as warnings. Exits with code 1 if there is an error. Never reads a kubeconfig or uses the network.',
    ],
    flags: [
      FILE,
      RECURSIVE,
      flag('--strict', 'Also exit with code 1 if there is a warning.'),
      ...COMMON_FLAGS,
    ],
    arguments: 'none',
    load: () => import('../validate.ts'),
  },
  rehearse: {
    about: 'Simulate rollouts without changing the cluster',
    usage: ['rehearse [PLAN…]'],
    description: [
      'Simulates rollouts without changing the cluster, and prints their order, duration and blockers.',
    ],
    flags: [FILE, RECURSIVE, EXIT_CODE, ...COMMON_FLAGS],
    arguments: 'plan',
    load: () => import('../rehearse.ts'),
  },
  upgrade: {
    about: 'Upgrade the cluster: check, rehearse, confirm, write the Plans and watch',
    usage: ['upgrade --to VERSION', 'upgrade --channel CHANNEL'],
    description: [
      'Checks the cluster, shows the rehearsal and the Plans that it will create or update, asks for confirmation, and watches the rollout. Exits with code 3 if the check finds an error or the rollout cannot finish. Does not edit Plans that Rancher or a GitOps tool manages. See docs/upgrade-a-cluster.md for details.',
    ],
    flags: [
      flag('--to VERSION', 'The version to upgrade to, such as v1.35.6+rke2r1.'),
      flag(
        '--channel CHANNEL',
        'Follow a release channel: stable, latest, a minor version such as v1.34, or a URL. Drover then installs each new release of the channel without asking.',
      ),
      flag(
        '--dry-run',
        'Show the check, the rehearsal and the changes, but change nothing. With -o, print only the Plans.',
      ),
      flag('--ignore-check-errors', 'Continue even if the check or the rehearsal fails.'),
      flag('--no-wait', 'Exit as soon as the Plans are written.'),
      flag(
        '--timeout TIME',
        'Stop watching after this long, and exit with code 1. The rollout continues. Defaults to no limit.',
      ),
      flag(
        '--agent-concurrency N',
        'For new Plans: how many agents to upgrade at once. Defaults to 1.',
      ),
      flag('--no-drain', 'For new Plans: cordon each node, but leave its pods running.'),
      flag(
        '--image IMAGE',
        'For new Plans: the upgrade image, without a tag. Defaults to the image of the existing Plans, or else rancher/rke2-upgrade or rancher/k3s-upgrade.',
      ),
      ...COMMON_FLAGS,
    ],
    arguments: 'none',
    load: () => import('../upgrade.ts'),
  },
} as const satisfies Commands
