import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'

export const INSTALL_DEFINITION = {
  about: 'Install or update the controller',
  examples: [
    ['install', 'Install or update the controller'],
    ['install --dry-run', 'Only show the changes'],
  ],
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
} as const satisfies CommandDefinition

export type InstallFlag = FlagOf<typeof INSTALL_DEFINITION>
