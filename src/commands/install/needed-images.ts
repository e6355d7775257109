/** Lists the images that Drover itself needs for an upgrade. It only reads. */
import { bundleIn } from '../../api/pods/bundle.ts'
import { toTagForm } from '../../api/releases/version.ts'
import type { PathRelease } from '../../api/state/upgrade-path.ts'
import type { Settings } from '../../base/settings.ts'
import type { Client } from '../../kube/client/client.ts'
import {
  imageBasename,
  parseImage,
  qualifiedImage,
  withDefaultTag,
} from '../../kube/objects/image.ts'
import { clusterRegistryOf } from '../../operate/planning/cluster-registry.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'
import type { UpgradeProposal } from '../../operate/planning/propose.ts'
import { defaultSource } from './registry.ts'
import { readLeadership } from './replicas.ts'
import { controllerImageOf, imageOfSource } from './runtime.ts'

export interface NeededImage {
  readonly purpose: 'Drover' | 'Upgrade' | 'Prepare'
  /** As the nodes pull it. */
  readonly image: string
  /** Where it is published. The same as `image`, unless that is a mirror of a public image. */
  readonly source: string
}

/** The repositories on Docker Hub, by the name that their mirrors keep. */
const PUBLIC: ReadonlyMap<string, string> = new Map([
  ['rke2-upgrade', 'rancher/rke2-upgrade'],
  ['k3s-upgrade', 'rancher/k3s-upgrade'],
])

interface PlannedUpgrade {
  readonly inventory: Inventory
  readonly proposal: UpgradeProposal
  /** The releases before the target. */
  readonly steps: readonly PathRelease[]
  /** The official Node.js image that this command would install. */
  readonly nodeImage: string
}

export async function neededImages(
  client: Client,
  settings: Settings,
  { inventory, proposal: { changes, target }, steps, nodeImage }: PlannedUpgrade,
): Promise<readonly NeededImage[]> {
  const ofPlan = (purpose: NeededImage['purpose'], untagged: string): NeededImage[] =>
    [...steps, target].map(({ version }) => {
      const image = withDefaultTag(untagged, toTagForm(version.text))
      return needed(purpose, image, PUBLIC.get(imageBasename(image)))
    })
  const all = [
    ...(await ownImages(client, settings, inventory, nodeImage)),
    ...changes.flatMap(({ plan }) => ofPlan('Upgrade', plan.spec.upgrade.image)),
    ...changes.flatMap(({ plan: { spec } }) =>
      spec.prepare ? ofPlan('Prepare', spec.prepare.image) : [],
    ),
  ]
  return all.filter(({ image }, index) => all.findIndex((one) => one.image === image) === index)
}

/** Those of the controller's pods, or else the one that `drover install` would choose. */
async function ownImages(
  client: Client,
  settings: Settings,
  { servers }: Inventory,
  nodeImage: string,
): Promise<NeededImage[]> {
  const { pods } = await readLeadership(client, settings)
  const installed = pods.flatMap((pod) => {
    const image = controllerImageOf(pod)
    if (image === undefined) return []
    return needed('Drover', image, bundleIn(pod.spec) === undefined ? undefined : 'library/node')
  })
  if (installed.length > 0) return installed
  const image = imageOfSource(nodeImage, defaultSource(clusterRegistryOf(servers)))
  return [needed('Drover', image, 'library/node')]
}

/** @param path of the public image on Docker Hub, if there is one */
function needed(
  purpose: NeededImage['purpose'],
  given: string,
  path: string | undefined,
): NeededImage {
  const reference = parseImage(given)
  if (reference === undefined) return { purpose, image: given, source: given }
  const source = path === undefined ? reference : { ...reference, domain: 'docker.io', path }
  return { purpose, image: qualifiedImage(reference), source: qualifiedImage(source) }
}
