import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'

export const SANDBOX_DEFINITION = {
  about: 'Run a simulated cluster on localhost, for use with kubectl',
  usage: ['sandbox'],
  description: [
    'Runs a simulated cluster, with its API server on localhost, until you press Ctrl-C.',
  ],
  flags: [
    flag('--port N', 'Port to listen on. Defaults to any free port.'),
    flag('--servers N', 'Number of server nodes, from 0 to 9. Defaults to 3.'),
    flag('--agents N', 'Number of agent nodes, from 0 to 1000. Defaults to 3.'),
    flag('--version VERSION', 'Initial RKE2 or K3s version. Defaults to v1.33.3+rke2r1.'),
    flag(
      '--kubeconfig FILE',
      'Where to write the kubeconfig file for the simulated cluster. Replaces only a file that an earlier sandbox wrote. Defaults to ./sandbox.kubeconfig.',
    ),
    flag(
      '--fast',
      'Shorten simulated image pulls, restarts and kubelet heartbeat intervals to about one second each.',
    ),
  ],
  arguments: 'none',
} as const satisfies CommandDefinition

export type SandboxFlag = FlagOf<typeof SANDBOX_DEFINITION>
