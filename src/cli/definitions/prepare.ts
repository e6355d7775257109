/** Commands that prepare and start an upgrade. */
import { type Commands, flag } from '../command.ts'
import { COMMON_FLAGS, FLEET_FLAGS, EXIT_CODE, FILE, RECURSIVE } from '../shared-flags.ts'

const TO = flag(
  '--to VERSION',
  'The version to upgrade to: a release such as v1.35.6+rke2r1 or v1.35.6, or the newest release of v1.35, stable or latest at this moment.',
)

const ROLLOUT_FLAGS = [
  flag(
    '--dry-run',
    'Show the whole check, the rehearsal and the changes, but change nothing. With -o, print only the Plans.',
  ),
  flag('--ignore-check-errors', 'Continue even if the check or the rehearsal fails.'),
  flag('--no-wait', 'Exit as soon as the Plans are written.'),
  flag(
    '--timeout TIME',
    'Stop watching after this long, and exit with code 1. The rollout continues. Maximum 500h. Defaults to no limit.',
  ),
]

const flagForVersion = (argument: string): string | undefined =>
  /^v?\d+\.\d+/i.test(argument) ? '--to' : undefined

const flagForTarget = (argument: string): string | undefined =>
  /^(?:stable$|latest$|https?:)/.test(argument) ? '--channel' : flagForVersion(argument)

export const PREPARE = {
  install: {
    about: 'Install or update the controller',
    usage: ['install', 'install --export'],
    description: [
      "Shows what it will create, asks for confirmation, and waits until the controller is running. By default, the controller runs on the official Node.js image, with Drover's code in ConfigMaps, so you need no registry.",
      "Run it again to update the controller to this command's build. Your settings, optional parts and choice of image are kept. It replaces a system-upgrade-controller that kubectl has installed, and leaves alone what Helm, Rancher or a GitOps tool manages. See docs/install.md.",
    ],
    flags: [
      flag('--image IMAGE', 'Run this image of Drover, which "npm run release" builds.'),
      flag(
        '--base-image IMAGE',
        "A mirror of the Node.js image. Without a tag or digest, it gets those of the official image. Defaults to library/node in the cluster's own registry, if it has one.",
      ),
      flag(
        '--image-pull-secret NAME',
        'A Secret in the namespace, for pulling that image. Can be repeated.',
      ),
      flag(
        '--with PART',
        'Add optional parts: admission, any-node, channel, kured, monitoring or network-policy. Can be repeated, or separated by commas.',
      ),
      flag('--without PART', 'Remove optional parts.'),
      flag('--export', 'Print the objects of a first installation. Does not contact a cluster.'),
      flag('--dry-run', 'Show the changes and try them on the API server, but change nothing.'),
      flag('--allow-downgrade', 'Install this build even if the cluster has a newer one.'),
      flag(
        '--force-conflicts',
        "Reset the fields of Drover's objects that you or another program have changed. The settings in the ConfigMap are still kept.",
      ),
      flag('--timeout TIME', 'How long to wait for the controller. Defaults to 5m.'),
      ...COMMON_FLAGS,
    ],
    arguments: 'none',
    load: () => import('../../commands/install/run.ts'),
  },
  check: {
    about: 'Check whether the cluster is ready for an upgrade',
    usage: ['check [--to VERSION]', 'check --to VERSION --list-images'],
    description: [
      'Checks versions, etcd, nodes, drains, bundled charts and removed APIs, and prints a fix for each finding. It only reads, and works before Drover is installed. Exits with code 3 if it finds an error. On a terminal without --to, it also asks the public release channels for the next versions.',
    ],
    flags: [
      TO,
      flag(
        '--list-images',
        "Check nothing, and print the images that Drover itself needs for that version, one per line. The release's own images are in its image list.",
      ),
      ...FLEET_FLAGS,
    ],
    arguments: 'none',
    flagFor: flagForVersion,
    load: () => import('../../commands/check/run.ts'),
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
    flagFor: () => '-f',
    load: () => import('../../commands/validate/run.ts'),
  },
  rehearse: {
    about: 'Simulate rollouts without changing the cluster',
    usage: ['rehearse [PLAN…]'],
    description: [
      'Simulates rollouts without changing the cluster, and prints their order, duration and blockers.',
    ],
    flags: [FILE, RECURSIVE, EXIT_CODE, ...COMMON_FLAGS],
    arguments: 'plan',
    load: () => import('../../commands/rehearse/run.ts'),
  },
  upgrade: {
    about: 'Upgrade the cluster: check, rehearse, confirm and watch',
    usage: ['upgrade [--to VERSION]', 'upgrade --channel CHANNEL'],
    description: [
      'Checks the cluster, rehearses the upgrade, shows the Plans that it will create or update, asks for confirmation, and watches the rollout. A cluster that cannot go directly to the version takes all the steps that it needs. Exits with code 3 if the check finds an error or the rollout cannot finish. Does not edit Plans that Rancher or a GitOps tool manages. On a terminal, it lists the next versions if you name none, and offers to install a missing controller. See docs/reference/upgrade.md for details.',
    ],
    flags: [
      TO,
      flag(
        '--channel CHANNEL',
        'Follow a release channel: stable, latest, a minor version such as v1.34, or a URL. Drover then installs each new release of the channel without asking.',
      ),
      flag(
        '--via VERSION',
        'A release to install on the way, instead of asking the channels. Name one for each minor version in between, oldest first. Can be repeated, or separated by commas.',
      ),
      flag(
        '--step-through-minors',
        'Allow an upgrade by more than one minor version with --yes, or with --dry-run -o. --via allows it too.',
      ),
      flag(
        '--images FILE',
        "The release's image list, such as k3s-images.txt. No node is cordoned until every node has these images or has pulled them. Can be repeated. See docs/reference/air-gap.md.",
      ),
      ...ROLLOUT_FLAGS,
      flag(
        '--agent-concurrency N',
        'For new Plans: how many agents to upgrade at once. Defaults to 1.',
      ),
      flag('--no-drain', 'For new Plans: cordon each node, but leave its pods running.'),
      flag(
        '--image IMAGE',
        "For new Plans: the upgrade image, without a tag. Defaults to the image of the existing Plans, or else rancher/rke2-upgrade or rancher/k3s-upgrade in the cluster's own registry.",
      ),
      ...COMMON_FLAGS,
    ],
    arguments: 'none',
    flagFor: flagForTarget,
    load: () => import('../../commands/upgrade/run.ts'),
  },
  rollback: {
    about: 'Undo the last upgrade, or print the steps of a restore',
    usage: ['rollback [PLAN…]', 'rollback --restore'],
    description: [
      'Returns to the version that the last rollout came from, whether that rollout is complete, half done or failed. Like "drover upgrade", it checks, rehearses, asks and watches, and has the same exit codes. The Plans do not install the bad release again; those on a channel take the next one.',
      'Servers can go back only within one minor version. Otherwise the command prints the steps of a restore for this cluster, and exits with code 3. Name a Plan to roll back only its nodes, such as the agents. For Plans from Git, it prints the change to make. See docs/rollback.md.',
    ],
    flags: [
      flag(
        '--to VERSION',
        'The release to return to. Defaults to the one before the last rollout.',
      ),
      flag('--in-window', 'Wait for a maintenance window.'),
      flag('--skip-gates', "Do not wait for the RolloutPolicy's NodeStart and NodeEnd gates."),
      flag(
        '--restore',
        'Print the steps of a restore even if a rollback is possible. Changes nothing.',
      ),
      ...ROLLOUT_FLAGS,
      ...COMMON_FLAGS,
    ],
    arguments: 'plan',
    load: () => import('../../commands/rollback/run.ts'),
  },
  restart: {
    about: 'Restart RKE2 or K3s node by node, to apply a configuration change',
    usage: ['restart [--selector SELECTOR]'],
    description: [
      'Restarts the service on one node at a time, servers first. That applies a changed configuration, and renews certificates that expire soon. Like "drover upgrade", it rehearses, asks, protects the quorum of etcd, verifies each node and watches, and has the same exit codes. The first failure stops it. It cannot put an earlier configuration back. See docs/restart.md.',
    ],
    flags: [
      flag(
        '-l, --selector SELECTOR',
        'Restart only the nodes that match this label selector now. Defaults to all nodes.',
      ),
      flag('--drain', 'Drain each node first. By default, its pods keep running.'),
      ...ROLLOUT_FLAGS,
      ...COMMON_FLAGS,
    ],
    arguments: 'none',
    load: () => import('../../commands/restart/run.ts'),
  },
} as const satisfies Commands
