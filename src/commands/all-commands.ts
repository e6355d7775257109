/** All commands, in the groups and the order of `drover --help`. */
import type { Command, Commands } from '../cli/command.ts'
import { CONTROL } from '../cli/definitions/control.ts'
import { OBSERVE } from '../cli/definitions/observe.ts'
import { OTHER } from '../cli/definitions/other.ts'
import { PRACTICE } from '../cli/definitions/practice.ts'
import { PREPARE } from '../cli/definitions/prepare.ts'

export const GROUPS: Readonly<Record<string, Commands>> = {
  'Upgrade a cluster': PREPARE,
  'Follow a rollout': OBSERVE,
  'Control a rollout': CONTROL,
  'Try Drover without a cluster': PRACTICE,
  'Other commands': OTHER,
}

export const commandsOf = (groups: typeof GROUPS): ReadonlyMap<string, Command> =>
  new Map(Object.values(groups).flatMap((group) => Object.entries(group)))
