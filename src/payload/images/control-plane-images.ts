/**
 * Before a step that may need a restore, finds each image of RKE2's new control plane. Elsewhere a
 * failed pull is left to RKE2, because the payload can roll back.
 */
import { shortenLine } from '../../base/log-excerpt.ts'
import { findDatastore } from '../find/find-datastore.ts'
import type { Service } from '../find/find-service.ts'
import type { PackagedRelease } from '../find/release.ts'
import type { Host } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { Refusal } from '../refusal.ts'
import { mayNeedRestore, type VersionChange } from '../rollback/one-way.ts'
import { searchArchives } from './archives.ts'
import { crictlOf, hasImage, PULL_MS, tryPull } from './containerd.ts'
import { imagesFolder } from './images.ts'
import { configuredImage, imagesOfStaticPods } from './pod-images.ts'
import {
  isUnpacked,
  MACHINE_IMAGES,
  nameInRelease,
  registryToPullFrom,
  RKE2_DEFAULT_REGISTRY,
} from './pull.ts'

/** Before v1.28.3. */
const OLD_PAUSE = { part: 'pause', repository: 'rancher/pause' } as const

/** @throws Refusal `ImageMissing` */
export async function requireControlPlaneImages(
  host: Host,
  { options, say }: Run,
  service: Service,
  release: PackagedRelease,
  change: VersionChange,
): Promise<void> {
  if (!options.imageCheck || service.distribution !== 'rke2' || release.images.length > 0) return
  if (!mayNeedRestore(change, findDatastore(host.machine, service))) return
  const { dataDir } = service.configuration
  const absent: string[] = []
  for (const name of await neededImages(host, service, release))
    if (!(await hasImage(host, crictlOf(service), name))) absent.push(name)
  const { missing, unreadable } = await searchArchives(host, dataDir, absent, say)
  const deadline = host.clock.mono() + PULL_MS
  for (const name of missing) {
    const error = await tryPull(host, crictlOf(service), name, deadline)
    if (error === undefined) continue
    const damaged = unreadable.slice(0, 1).map(({ message }) => message)
    throw new Refusal(
      'ImageMissing',
      `${change.to} needs ${name}, which was found neither on the machine nor in an archive, and cannot be pulled ` +
        `(${[shortenLine(error, 250), ...damaged].join('; ')}); ` +
        `add it to the registry or to ${imagesFolder(dataDir)}, or set DROVER_PAYLOAD_NO_IMAGE_CHECK=true in the Plan's envs`,
    )
  }
}

async function neededImages(
  host: Host,
  service: Service,
  release: PackagedRelease,
): Promise<ReadonlySet<string>> {
  const { dataDir, imageRegistry } = service.configuration
  const registry =
    imageRegistry ?? registryToPullFrom(host, service, release) ?? RKE2_DEFAULT_REGISTRY
  const inRelease = (repository: string) => nameInRelease(host, release, registry, repository)
  const names = new Set<string>()
  for (const { repository, running, configured } of imagesOfStaticPods(host.machine, service)) {
    const hasHiddenSetting = configured === undefined && !running.includes(`${repository}:`)
    if (hasHiddenSetting) continue
    const name = configured ?? (await inRelease(repository))
    if (name !== undefined) names.add(name)
  }
  for (const { part, repository } of [OLD_PAUSE, ...MACHINE_IMAGES]) {
    const name = configuredImage(service, part) ?? (await inRelease(repository))
    if (name === undefined || (part === 'runtime' && isUnpacked(host, dataDir, name))) continue
    names.add(name)
  }
  return names
}
