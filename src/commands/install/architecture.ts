/** Refuses an installation whose pods could start on no node, before it stops a working SUC. */
import { upToFive } from '../../base/text.ts'
import { isForbidden } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { type LabeledNode, matchesNode, placementOf } from '../../kube/objects/placement.ts'
import type { Node } from '../../kube/objects/types.ts'
import { cannotInstall, DEPLOYMENT } from './manifest.ts'
import { isDeployment } from './objects.ts'
import type { InstallProposal } from './propose.ts'
import { templateOf } from './runtime.ts'
import type { Shipped } from './shipped.ts'

/** Those of node:26-trixie-slim (nodejs/docker-node, versions.json). K3s also runs on `arm`. */
const ARCHITECTURES = ['amd64', 'arm64', 'ppc64le', 's390x']

const ARCH_LABEL = 'kubernetes.io/arch'

/** Empty if the user may not list them. */
export async function readLabeledNodes(client: Client): Promise<readonly LabeledNode[]> {
  try {
    return await listReduced(client, '/api/v1/nodes', ({ metadata }: Node) => ({
      name: metadata?.name ?? '',
      labels: metadata?.labels ?? {},
    }))
  } catch (error) {
    if (!isForbidden(error)) throw error
    return []
  }
}

/** An image that the user has chosen may exist for any architecture. A mirror's copy does not. */
export function requireSupportedArchitecture(
  { baseImage }: Shipped,
  { runtime, changes }: InstallProposal,
  nodes: readonly LabeledNode[],
): void {
  if (parseImage(runtime.image)?.digest !== parseImage(baseImage)?.digest) return
  const controller = changes.find(
    ({ object }) => isDeployment(object) && object.metadata.name === DEPLOYMENT,
  )
  const { selectors } = placementOf(templateOf(controller?.object) ?? {})
  const eligible = nodes.filter((node) => selectors.every((terms) => matchesNode(terms, node)))
  if (eligible.length === 0 || eligible.some(mayRunImage)) return
  const names = eligible.map(({ name, labels }) => `${name} (${labels[ARCH_LABEL]})`)
  throw cannotInstall(
    `the Node.js image does not exist for the architecture of any node that may run the controller: ${upToFive(names)}`,
    'Use amd64 or arm64 servers, or pass --base-image with the name and tag of a Node.js image for that architecture',
  )
}

function mayRunImage({ labels }: LabeledNode): boolean {
  const architecture = labels[ARCH_LABEL]
  return architecture === undefined || ARCHITECTURES.includes(architecture)
}
