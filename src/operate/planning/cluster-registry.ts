/** Finds the registry from which the cluster pulls the images of its release. */
import { PRIME_REGISTRY } from '../../api/releases/registries.ts'
import { groupedBy } from '../../base/cached.ts'
import { bounded } from '../../base/plain-text.ts'
import { upToFive } from '../../base/text.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { isSwitchedOn } from '../../kube/objects/node-settings.ts'
import type { ServerConfig } from './server-config.ts'

export type ClusterRegistry =
  | { readonly is: 'Public' }
  | { readonly is: 'Own'; readonly name: string }
  | { readonly is: 'Unclear'; readonly why: string }

const SETTING = 'system-default-registry'
const DOCKER_HUB = 'docker.io'

export function clusterRegistryOf(servers: readonly ServerConfig[]): ClusterRegistry {
  const groups = groupedBy(servers, registryOn)
  const [name = DOCKER_HUB] = groups.keys()
  if (groups.size > 1) {
    const found = [...groups].map(
      ([value, of]) => `${bounded(value, 100)} on ${upToFive(of.map((server) => server.name))}`,
    )
    return { is: 'Unclear', why: `the servers disagree on ${SETTING}: ${found.join('; ')}` }
  }
  if (name === DOCKER_HUB) return { is: 'Public' }
  if (isRegistry(name)) return { is: 'Own', name }
  const quoted = JSON.stringify(bounded(name, 100))
  return { is: 'Unclear', why: `the servers' ${SETTING}, ${quoted}, is not a registry` }
}

function registryOn(server: ServerConfig): string {
  const fallback = isSwitchedOn(server, 'prime') ? PRIME_REGISTRY : DOCKER_HUB
  const name = server.values(SETTING).at(-1) || fallback
  return name === 'index.docker.io' ? DOCKER_HUB : name
}

/** A host with an optional port. K3s also accepts a path after it. */
function isRegistry(name: string): boolean {
  const text = `${name}/rancher/image`
  const image = parseImage(text)
  return image !== undefined && `${image.domain}/${image.path}` === text
}

/** @param repository on Docker Hub, such as `rancher/k3s-upgrade` */
export const inRegistry = (registry: ClusterRegistry, repository: string): string =>
  registry.is === 'Own' ? `${registry.name}/${repository}` : repository
