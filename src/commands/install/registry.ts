/** Chooses where a first installation pulls Node.js from. */
import { PRIME_REGISTRY } from '../../api/releases/registries.ts'
import { isForbidden } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { ROLE_PREFIX } from '../../kube/objects/node.ts'
import type { Node } from '../../kube/objects/types.ts'
import { type ClusterRegistry, clusterRegistryOf } from '../../operate/planning/cluster-registry.ts'
import { serverConfigOf } from '../../operate/planning/server-config.ts'
import type { Source } from './runtime.ts'

export async function readClusterRegistry(client: Client): Promise<ClusterRegistry> {
  const query = { labelSelector: `${ROLE_PREFIX}control-plane` }
  try {
    const reduce = (node: Node) => serverConfigOf(node)
    return clusterRegistryOf(await listReduced(client, '/api/v1/nodes', reduce, { query }))
  } catch (error) {
    if (!isForbidden(error)) throw error
    return {
      is: 'Unclear',
      why: "you may not list Nodes, so the cluster's own registry is unknown",
    }
  }
}

/** Rancher's registry, and its public mirror in China. Users cannot add Node.js to them. */
const PUBLIC_MIRRORS: ReadonlySet<string> = new Set([
  PRIME_REGISTRY,
  'registry.cn-hangzhou.aliyuncs.com',
])

export const defaultSource = (registry: ClusterRegistry | undefined): Source =>
  registry?.is === 'Own' && !PUBLIC_MIRRORS.has(registry.name)
    ? { is: 'Bundle', baseImage: `${registry.name}/library/node` }
    : { is: 'Bundle' }

/** Explains the choice of `defaultSource`. */
export function defaultSourceText(registry: ClusterRegistry | undefined): string[] {
  if (registry === undefined || registry.is === 'Public') return []
  const mirror = 'To pull it from a mirror, add --base-image.'
  if (registry.is === 'Unclear')
    return [`Node.js comes from Docker Hub, because ${registry.why}. ${mirror}`]
  if (PUBLIC_MIRRORS.has(registry.name))
    return [`Node.js comes from Docker Hub, not from the cluster's ${registry.name}. ${mirror}`]
  return [
    `${registry.name} is the cluster's own registry, so copy that image there first, with its digest. To pull it from Docker Hub, add --base-image node.`,
  ]
}
