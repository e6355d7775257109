/** Turns the lists of `--images` into the images that this cluster's nodes will pull. */
import { isSameVersion } from '../../api/policy/release.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import { DISTRIBUTION_NAMES, type Version } from '../../api/releases/version.ts'
import { MAX_IMAGES } from '../../api/state/image-list.ts'
import type { Settings } from '../../base/settings.ts'
import { readLeaderDefaults } from '../../controller/public/installation.ts'
import type { Client } from '../../kube/client/client.ts'
import { imageBasename, parseImage, qualifiedImage } from '../../kube/objects/image.ts'
import { isImageUsed } from './add-on-images.ts'
import { type ClusterRegistry, clusterRegistryOf } from './cluster-registry.ts'
import { cannotUpgrade } from './error.ts'
import type { ServerConfig } from './server-config.ts'

export interface ReleaseImages {
  readonly needed: readonly string[]
  /** Of add-ons that the servers have disabled. */
  readonly skipped: readonly string[]
}

/** @throws DroverError `CannotUpgrade` */
export function releaseImagesFor(
  listed: readonly string[],
  version: Version,
  servers: readonly ServerConfig[],
): ReleaseImages {
  const foreign = listed.find((image) => isOfAnotherRelease(image, version))
  if (foreign !== undefined)
    throw cannotUpgrade(
      `the image list is not that of ${version.text}: it has ${foreign}`,
      `Download the list for Linux from that release of ${DISTRIBUTION_NAMES[version.distribution]}`,
    )
  const registry = clusterRegistryOf(servers)
  if (registry.is === 'Unclear')
    throw cannotUpgrade(
      `cannot tell which images the nodes will pull, because ${registry.why}`,
      'Correct the setting and restart the service, or omit --images',
    )
  const all = [...new Set(listed.map((image) => asPulled(image, registry)))].toSorted()
  const needed = all.filter((image) => isImageUsed(image, version.distribution, servers))
  if (needed.length === 0)
    throw cannotUpgrade(
      'the image list has only images of disabled add-ons',
      "Add the release's main list with another --images",
    )
  if (needed.length > MAX_IMAGES)
    throw cannotUpgrade(
      `the lists have ${needed.length} images, but at most ${MAX_IMAGES} can be checked`,
      'Pass only the lists of this release',
    )
  return { needed, skipped: all.filter((image) => !needed.includes(image)) }
}

/** @throws DroverError `CannotUpgrade` */
export async function requireImageCheckSupported(
  client: Client,
  settings: Settings,
  { command }: Prefixes,
): Promise<void> {
  if ((await readLeaderDefaults(client, settings)).checksImages) return
  throw cannotUpgrade(
    'the controller is too old to check images',
    `Update it, for example with "${command} install", or omit --images`,
  )
}

/** No image in a list of K3s has the release in its tag. */
function isOfAnotherRelease(image: string, { distribution, text }: Version): boolean {
  const name = imageBasename(image)
  if (distribution === 'k3s') return name === 'rke2-runtime'
  if (name === 'mirrored-coredns-coredns') return true
  return name === 'rke2-runtime' && !isSameVersion(parseImage(image)?.tag ?? '', text)
}

/** The cluster's registry replaces that of the release's own images, and of no others. */
function asPulled(image: string, registry: ClusterRegistry): string {
  const reference = parseImage(image)
  if (reference === undefined) return image
  const isMoved = registry.is === 'Own' && reference.path.startsWith('rancher/')
  return qualifiedImage(isMoved ? { ...reference, domain: registry.name } : reference)
}
