/**
 * Before a step that may need a restore, finds each image of RKE2's new control plane. Elsewhere a
 * failed pull is left to RKE2, because the payload can roll back.
 */
import { messageOf } from '../../base/errors.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import { findDatastore } from '../find/find-datastore.ts'
import type { Service } from '../find/find-service.ts'
import { IMAGES, type PackagedRelease } from '../find/release.ts'
import { settingOf } from '../find/service-config.ts'
import { staticPodImage } from '../find/static-pods.ts'
import type { Host } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { Refusal } from '../refusal.ts'
import { mayNeedRestore, type VersionChange } from '../rollback/one-way.ts'
import { namesInArchive } from './archive-contents.ts'
import { hasImage, PULL_MS, tryPull } from './containerd.ts'
import { imagesFolder } from './images.ts'
import { isUnpacked, nameInRelease, registryToPullFrom } from './pull.ts'

/** For all archives together. */
const ARCHIVES_MS = 240_000

/** The setting `NAME-image` replaces each of them (RKE2, pkg/images/images.go). */
const REPOSITORIES = [
  ['etcd', 'rancher/hardened-etcd'],
  ['kube-apiserver', 'rancher/hardened-kubernetes'],
  ['kube-controller-manager', 'rancher/hardened-kubernetes'],
  ['kube-scheduler', 'rancher/hardened-kubernetes'],
  ['cloud-controller-manager', 'rancher/rke2-cloud-provider'],
  ['pause', 'rancher/mirrored-pause'],
  // Before v1.28.3.
  ['pause', 'rancher/pause'],
  ['runtime', 'rancher/rke2-runtime'],
] as const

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
    if (!(await hasImage(host, dataDir, name))) absent.push(name)
  const { missing, unreadable } = await searchArchives(host, dataDir, absent, say)
  const deadline = host.clock.mono() + PULL_MS
  for (const name of missing) {
    const error = await tryPull(host, dataDir, name, deadline)
    if (error === undefined) continue
    throw new Refusal(
      'ImageMissing',
      `${change.to} needs ${name}, which was found neither on the machine nor in an archive, and cannot be pulled ` +
        `(${[shortenLine(error, 250), ...unreadable.slice(0, 1)].join('; ')}); ` +
        `add it to the registry or to ${imagesFolder(dataDir)}, or set DROVER_PAYLOAD_NO_IMAGE_CHECK=true in the Plan's envs`,
    )
  }
}

async function neededImages(
  host: Host,
  service: Service,
  release: PackagedRelease,
): Promise<ReadonlySet<string>> {
  const { dataDir, sources } = service.configuration
  const setting = (name: string) => settingOf(sources, 'rke2', name) || undefined
  const registry =
    setting('system-default-registry') ??
    registryToPullFrom(host, service, release) ??
    'index.docker.io'
  const names = new Set<string>()
  for (const [part, repository] of REPOSITORIES) {
    const configured = setting(`${part}-image`)
    if (part !== 'pause' && part !== 'runtime') {
      const running = staticPodImage(host.machine, dataDir, part)
      const hasHiddenSetting = configured === undefined && !running.includes(`${repository}:`)
      if (running === '' || hasHiddenSetting) continue
    }
    const name = configured ?? (await nameInRelease(host, release, registry, repository))
    if (name === undefined || (part === 'runtime' && isUnpacked(host, dataDir, name))) continue
    names.add(name)
  }
  return names
}

/** RKE2 also gives an imported image the name of its own registry (K3s, `retagImages`). */
const withoutRegistry = (name: string): string => name.replace(/^.*\/(?=[^/]+\/[^/]+$)/, '')

async function searchArchives(
  host: Host,
  dataDir: string,
  images: readonly string[],
  say: Run['say'],
): Promise<{ readonly missing: readonly string[]; readonly unreadable: readonly string[] }> {
  const { machine, clock } = host
  const folder = imagesFolder(dataDir)
  const modifiedAt = (path: string): number => machine.stat(path)?.modifiedAt ?? 0
  const newestFirst = (machine.list(folder) ?? [])
    .filter((name) => IMAGES.test(name))
    .map((name) => `${folder}/${name}`)
    .toSorted((a, b) => modifiedAt(b) - modifiedAt(a))
  const deadline = clock.mono() + ARCHIVES_MS
  const unreadable: string[] = []
  let missing = images
  for (const path of newestFirst) {
    if (missing.length === 0) break
    say(`looking for images in ${path}`)
    try {
      const found = new Set((await namesInArchive(host, path, deadline)).map(withoutRegistry))
      missing = missing.filter((name) => !found.has(withoutRegistry(name)))
    } catch (error) {
      unreadable.push(`cannot read ${path}: ${messageOf(error)}`)
    }
  }
  return { missing, unreadable }
}
