/**
 * Pulls the images that a new RKE2 release needs to start while the old release still runs.
 * Otherwise RKE2 or its kubelet pulls them after the restart, and on a server the old etcd is
 * stopped before that ends.
 */
import { messageOf } from '../../base/errors.ts'
import type { Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import { searchArchives } from './archives.ts'
import { crictlOf, hasImage, PULL_MS, tryPull } from './containerd.ts'
import { imagesFolder } from './images.ts'
import { checkOwners } from '../prechecks/file-permissions.ts'
import { Refusal } from '../refusal.ts'
import type { PackagedRelease } from '../find/release.ts'
import { configuredImage, imagesOfStaticPods, type PodImage } from './pod-images.ts'

export const RKE2_DEFAULT_REGISTRY = 'index.docker.io'
const RUNTIME_IMAGE = 'rancher/rke2-runtime'
/** Every machine needs these, besides the images of its static pods. */
export const MACHINE_IMAGES = [
  { part: 'pause', repository: 'rancher/mirrored-pause' },
  { part: 'runtime', repository: RUNTIME_IMAGE },
] as const

/**
 * Since January 2024, RKE2 writes the name of its runtime image to this file when it downloads the
 * image (`Stage` in pkg/bootstrap).
 */
export const runtimeList = (dataDir: string): string => `${imagesFolder(dataDir)}/runtime-image.txt`

/**
 * Returns the full name of the new release's runtime image; undefined if `pullImages` does not pull
 * it.
 */
export async function runtimeImage(
  host: Host,
  service: Service,
  release: PackagedRelease,
): Promise<string | undefined> {
  const registry = registryToPullFrom(host, service, release)
  return registry === undefined
    ? undefined
    : await nameInRelease(host, release, registry, RUNTIME_IMAGE)
}

/**
 * Logs why an image could not be pulled, and leaves it to RKE2.
 * @param isRollback nothing is left to RKE2. The machine has imported the archives that it has, so
 *   none of them has an image that containerd lacks.
 * @param refuses false with `--no-image-check`, which does not apply to a rollback
 * @throws Refusal `ImageMissing` when the registry does not have the image of a static pod
 */
export async function pullImages(
  host: Host,
  service: Service,
  release: PackagedRelease,
  say: (text: string) => void,
  isRollback = false,
  refuses = true,
): Promise<void> {
  const { dataDir } = service.configuration
  const registry = registryToPullFrom(host, service, release)
  if (registry === undefined) return
  try {
    checkOwners(host.machine, `${dataDir}/bin/crictl`)
  } catch (error) {
    // Only on agents: on a server, `checkPrograms` has refused the upgrade.
    return say(`cannot pull images before the restart: ${messageOf(error)}`)
  }
  const wanted = wantedImages(host, service, registry)
  const deadline = host.clock.mono() + PULL_MS
  for (const { name, use } of await missingImages(host, service, release, registry, wanted)) {
    say(`pulling ${name}`)
    const why = await tryPull(host, crictlOf(service), name, deadline)
    if (why === undefined) continue

    // The registry's answer is final only if the settings lead to the same name after the restart.
    const staysMissing = /code = NotFound/.test(why) && keepsRegistry(service, registry)
    const isChecked = refuses && use === 'staticPod'
    if (isChecked && staysMissing && (await isInNoArchive(host, dataDir, name, say))) {
      throw new Refusal(
        'ImageMissing',
        `the registry does not have ${name}, which the new release needs: it was not found there, nor in an archive; add it to the registry or to ${imagesFolder(dataDir)}, or set DROVER_PAYLOAD_NO_IMAGE_CHECK=true in the Plan's envs. If the servers have a new system-default-registry, restart this node's service first`,
      )
    }
    const isNeeded = IS_NEEDED_TO_START[use](host, dataDir, name)
    if (!isRollback)
      return say(`cannot pull ${name}, so RKE2 will pull it after the restart: ${why}`)
    if (isNeeded)
      throw new Refusal(
        'ImageMissing',
        `the older release needs ${name}, which is not on the machine and cannot be pulled (${why}); add it to the registry, or import its archive`,
      )
  }
}

type ImageUse = 'staticPod' | (typeof MACHINE_IMAGES)[number]['part']

const IS_NEEDED_TO_START: Readonly<
  Record<ImageUse, (host: Host, dataDir: string, name: string) => boolean>
> = {
  staticPod: () => true,
  runtime: (host, dataDir, name) => !isUnpacked(host, dataDir, name),
  pause: () => false,
}

/** The repositories whose tag the release chooses. Several static pods can share one. */
function wantedImages(
  host: Host,
  service: Service,
  registry: string,
): ReadonlyMap<string, ImageUse> {
  const wanted = new Map<string, ImageUse>()
  for (const { running, repository } of podsOfRelease(host, service))
    if (running.startsWith(`${registry}/${repository}:`)) wanted.set(repository, 'staticPod')
  for (const { part, repository } of MACHINE_IMAGES)
    if (configuredImage(service, part) === undefined) wanted.set(repository, part)
  return wanted
}

/** Asks for all at once, because the upgrade asks again while the node is cordoned. */
async function missingImages(
  host: Host,
  service: Service,
  release: PackagedRelease,
  registry: string,
  wanted: ReadonlyMap<string, ImageUse>,
): Promise<readonly { readonly name: string; readonly use: ImageUse }[]> {
  const missing = await Promise.all(
    [...wanted].map(async ([repository, use]) => {
      const name = await nameInRelease(host, release, registry, repository)
      const isMissing = name !== undefined && !(await hasImage(host, crictlOf(service), name))
      return isMissing ? [{ name, use }] : []
    }),
  )
  return missing.flat()
}

/**
 * Returns the registry of the running release's images; undefined if it is unknown or the upgrade
 * image contains the images.
 */
export function registryToPullFrom(
  host: Host,
  service: Service,
  release: PackagedRelease,
): string | undefined {
  if (service.distribution !== 'rke2' || release.images.length > 0) return undefined
  const names = [
    ...podsOfRelease(host, service).map(({ running }) => running),
    host.machine.text(runtimeList(service.configuration.dataDir)) ?? '',
  ]
  return names
    .map((name) => /^(\w\S*)\/rancher\/(?:hardened-|rke2-runtime:)/.exec(name)?.[1])
    .find((found) => found !== undefined)
}

/** The static pods whose image changes with the release. */
const podsOfRelease = ({ machine }: Host, service: Service): readonly PodImage[] =>
  imagesOfStaticPods(machine, service).filter(({ configured }) => configured === undefined)

/** Agents get `system-default-registry` from their server, so their own settings may lack it. */
function keepsRegistry(
  { role, configuration: { imageRegistry } }: Service,
  registry: string,
): boolean {
  if (imageRegistry !== undefined) return registry === imageRegistry
  return role === 'agent' || registry === RKE2_DEFAULT_REGISTRY
}

export async function nameInRelease(
  { image }: Host,
  { path, linkedImages }: PackagedRelease,
  registry: string,
  repository: string,
): Promise<string | undefined> {
  // The linker ends these values with a null byte.
  const pattern = new RegExp(`${repository}:[\\w.-]+(?=\\0)`)
  if (!linkedImages.has(repository))
    linkedImages.set(repository, await image.find(path, pattern, 'Names'))
  const linked = linkedImages.get(repository)
  return linked === undefined ? undefined : `${registry}/${linked}`
}

/** An archive that cannot be read may have the image, unless an earlier payload has placed it. */
async function isInNoArchive(
  host: Host,
  dataDir: string,
  name: string,
  say: (text: string) => void,
): Promise<boolean> {
  const { missing, unreadable } = await searchArchives(host, dataDir, [name], say)
  return missing.length > 0 && unreadable.every(({ path }) => path.includes('.drover-'))
}

/** RKE2 needs its runtime image only to fill `data/TAG-HASH` (`Stage` in pkg/bootstrap). */
export function isUnpacked({ machine }: Host, dataDir: string, image: string): boolean {
  const tag = image.slice(image.lastIndexOf(':') + 1)
  return (machine.list(`${dataDir}/data`) ?? []).some((name) => name.startsWith(`${tag}-`))
}
