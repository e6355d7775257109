/** What the servers say about their own configuration. A worker could publish anything. */
import { type NodeSettings, nodeSettings } from '../../kube/objects/node-settings.ts'
import { nodeRoles } from '../../kube/objects/node.ts'
import type { Node } from '../../kube/objects/types.ts'
import { isTrustedApiServer } from '../../rollout/public/state.ts'

export interface ServerConfig extends NodeSettings {
  readonly name: string
}

/** Undefined for other nodes, and for a server that has not published its configuration. */
export function serverConfigOf(node: Node): ServerConfig | undefined {
  if (!isTrustedApiServer(nodeRoles(node))) return undefined
  const settings = nodeSettings(node)
  return settings && { ...settings, name: node.metadata?.name ?? '' }
}
