import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'

export const CHANNEL_DEFINITION = {
  about: 'Serve a ring of clusters as a release channel for the next ring',
  usage: ['channel [PLAN…]'],
  description: [
    'Serves the newest version that all selected clusters have qualified, at /v1-release/channels/stable, until you press Ctrl-C. It only lists their Plans. See docs/fleets.md.',
  ],
  flags: [
    flag('--tolerate N', 'Number of clusters that may be unreachable. Defaults to 0.'),
    flag(
      '--listen ADDRESS',
      'Address of the channel, as HOST:PORT or :PORT. Defaults to 127.0.0.1:8080.',
    ),
    flag(
      '--metrics-address ADDRESS',
      'Address for /healthz, /readyz and /metrics. By default, they are not served.',
    ),
    ...FLEET_FLAGS.filter(({ name }) => name !== 'output' && name !== 'yes'),
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type ChannelFlag = FlagOf<typeof CHANNEL_DEFINITION>
