import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'
import { ROLLOUT_FLAGS } from '../../operate/execution/flags.ts'

export const RESTART_DEFINITION = {
  about: 'Restart RKE2 or K3s node by node, to apply a configuration change',
  examples: [
    ['restart', 'Restart all nodes, one at a time'],
    ['restart -l pool=gpu --drain', 'Drain and restart these nodes'],
  ],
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
} as const satisfies CommandDefinition

export type RestartFlag = FlagOf<typeof RESTART_DEFINITION>
