import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'

export const VIEW_DEFINITION = {
  about: 'Serve the status as a web page on localhost',
  usage: ['view [PLAN…]'],
  description: [
    'Serves the status as a live, read-only web page on localhost until you press Ctrl-C. Other users of this machine can also open the page.',
  ],
  flags: [flag('--port N', 'Port to listen on. Defaults to any free port.'), ...FLEET_FLAGS],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type ViewFlag = FlagOf<typeof VIEW_DEFINITION>
