import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'
import { ROLLOUT_FLAGS } from '../../operate/execution/flags.ts'
import { flagForVersion, TO_FLAG } from '../../operate/planning/flags.ts'

const flagForTarget = (argument: string): string | undefined =>
  /^(?:stable$|latest$|https?:)/.test(argument) ? '--channel' : flagForVersion(argument)

export const UPGRADE_DEFINITION = {
  about: 'Upgrade the cluster: check, rehearse, confirm and watch',
  examples: [
    ['upgrade', 'Choose from the next versions'],
    ['upgrade --to v1.34.3+rke2r1', 'Upgrade to this release'],
    ['upgrade --to stable --dry-run', 'Only show what would happen'],
  ],
  usage: ['upgrade [--to VERSION]', 'upgrade --channel CHANNEL'],
  description: [
    'Checks the cluster, rehearses the upgrade, shows its risks, asks for confirmation, creates or updates the Plans, and watches the rollout. A cluster that cannot go directly to the version takes all the steps that it needs. Exits with code 3 if the check finds an error or the rollout cannot finish. Does not edit Plans that Rancher or a GitOps tool manages. On a terminal, it lists the next versions if you name none, and offers to install a missing controller. See docs/reference/upgrade.md for details.',
  ],
  flags: [
    TO_FLAG,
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
    flag(
      '--in-place',
      'Drain only for minor versions and reboots. For a patch, cordon each node and leave its pods running. Applies to this upgrade only.',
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
} as const satisfies CommandDefinition

export type UpgradeFlag = FlagOf<typeof UPGRADE_DEFINITION>
