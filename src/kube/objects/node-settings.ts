/** Reads the settings of RKE2 or K3s itself, as a node has published them. */
import { valuesOfFlag } from '../../base/service-arguments.ts'
import { endsWithTrue, nodeArgs, nodeEnv } from './node-config.ts'
import type { Node } from './types.ts'

export interface NodeSettings {
  /** An agent ignores the servers' settings in its configuration file, but may publish them. */
  readonly isAgent: boolean
  /** Each value of the setting in order, or else that of its variable. A switch alone is `true`. */
  values(setting: string): readonly string[]
  /** Such a switch is on the command line, because a key of config.yaml always gets a value. */
  hasBareSwitch(setting: string): boolean
}

/** Where the variable is not named after the setting, or there is none (pkg/cli/cmds of both). */
const VARIABLES: ReadonlyMap<string, readonly string[]> = new Map([
  ['profile', ['cis-profile']],
  ['disable', []],
  ['flannel-backend', []],
])

/** Undefined if the node has not published its configuration. */
export function nodeSettings(node: Node): NodeSettings | undefined {
  const { role, words, flags } = nodeArgs(node)
  if (words.length === 0) return undefined
  const { annotations = {} } = node.metadata ?? {}
  const ofVariable = (setting: string): string[] =>
    (VARIABLES.get(setting) ?? [setting])
      .map((name) => nodeEnv({ metadata: { annotations } }, name))
      .filter((value) => typeof value === 'string')
  return {
    isAgent: role === 'agent',
    values(setting) {
      const given = valuesOfFlag(flags, setting)
      return given.length > 0 ? given : ofVariable(setting)
    },
    hasBareSwitch: (setting) =>
      words.includes(`--${setting}`) && valuesOfFlag(flags, setting).length > 0,
  }
}

/** For a setting that is no list: the command line overrides the configuration file. */
export const lastValueOf = (settings: NodeSettings, setting: string): string =>
  settings.values(setting).at(-1) ?? ''

export const isSwitchedOn = (settings: NodeSettings, setting: string): boolean =>
  endsWithTrue(settings.values(setting))

/** For a setting that can be repeated, or separated by commas. */
export const itemsOf = (settings: NodeSettings, setting: string): string[] =>
  settings.values(setting).flatMap((value) => value.split(',').map((item) => item.trim()))
