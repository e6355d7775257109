/** What the servers say about their own configuration. A worker could publish anything. */
import { nodeRoles } from '../../../kube/objects/node.ts'
import { nodeArgs, nodeEnv } from '../../../kube/objects/node-config.ts'
import type { Node } from '../../../kube/objects/types.ts'
import { isTrustedApiServer } from '../../../rollout/public/state.ts'

export interface ServerConfig {
  readonly name: string
  /** Each value of the setting in order, or else that of its variable. A switch alone is `true`. */
  values(setting: string): readonly string[]
}

/** Undefined for other nodes, and for a server that has not published its configuration. */
export function serverConfigOf(node: Node): ServerConfig | undefined {
  if (!isTrustedApiServer(nodeRoles(node))) return undefined
  const words = nodeArgs(node).flatMap(wordsIn)
  if (words.length === 0) return undefined
  const { name = '', annotations = {} } = node.metadata ?? {}
  return {
    name,
    values(setting) {
      const given = words.flatMap((word, index) => {
        if (word !== `--${setting}` && word !== `-${setting}`) return []
        const next = words[index + 1]
        return next === undefined || next.startsWith('-') ? 'true' : next
      })
      const variable = nodeEnv({ metadata: { annotations } }, setting)
      return given.length === 0 && typeof variable === 'string' ? [variable] : given
    },
  }
}

/** RKE2 and K3s split `--flag=value` themselves, but not `-flag=value`. */
function wordsIn(arg: unknown): string[] {
  if (typeof arg !== 'string') return []
  return /^(-[^=]+)=(.*)$/s.exec(arg)?.slice(1) ?? [arg]
}

export const isSwitchedOn = (server: ServerConfig, setting: string): boolean =>
  /^(?:1|t|true)$/i.test(server.values(setting).at(-1) ?? '')

/** For a setting that can be repeated, or separated by commas. */
export const itemsOf = (server: ServerConfig, setting: string): string[] =>
  server.values(setting).flatMap((value) => value.split(',').map((item) => item.trim()))
