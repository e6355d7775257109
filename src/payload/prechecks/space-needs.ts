/**
 * What an upgrade has yet to write. The running release stands in for sizes that are not known.
 * The pod's copy of the binary is not listed: it exists during each check, and the kubelet removes
 * it when its pod ends.
 */
import { posix } from 'node:path'
import * as z from 'zod'
import type { Service } from '../find/find-service.ts'
import type { PackagedRelease } from '../find/release.ts'
import { EMBEDDED_ARCHIVE } from '../find/running-binary.ts'
import { FIRST_STATIC_PODS, LATE_PODS, staticPodImage } from '../find/static-pods.ts'
import { crictlOf } from '../images/containerd.ts'
import { imagesFolder, placedName } from '../images/images.ts'
import { isUnpacked, nameInRelease, runtimeList } from '../images/pull.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import { unstagedBytes } from '../swap/replace.ts'
import { containerdRoot } from './eviction-thresholds.ts'
import { isSafeToRun } from './file-permissions.ts'

export interface SpaceNeed {
  /** For the message, such as "the new binary". */
  readonly what: string
  /** May not exist yet. */
  readonly folder: string
  readonly bytes: number
}

const RUNTIME = 'rancher/rke2-runtime'
/** A registry, one of RKE2's repositories and a tag. */
const OWN_IMAGE = /^(\S+)\/(rancher\/[\w-]+):\S+$/
/** How many times larger an unpacked image is, if the machine does not show that. On the low side. */
const USUAL_EXPANSION = 2
const INSPECT_MS = 10_000
const inspection = z.object({ status: z.object({ size: z.coerce.number().nonnegative() }) })

/** The files of the upgrade image, whose sizes are known. */
export function copiedFiles(
  machine: MachineFiles,
  service: Service,
  release: PackagedRelease,
  version: string,
): readonly SpaceNeed[] {
  const archives = unplacedArchives(machine, service, release, version)
  // Never 0, so that the reserve on the binary's file system is still checked.
  const bytes = Math.max(1, unstagedBytes(machine, service.binary, release.size))
  return [
    { what: 'the new binary', folder: posix.dirname(service.binary), bytes },
    {
      what: 'the image archives',
      folder: imagesFolder(service.configuration.dataDir),
      bytes: sum(archives.map(({ size }) => size)),
    },
  ]
}

/** What the release unpacks, pulls or imports. */
export async function estimatedNeeds(
  host: Host,
  service: Service,
  release: PackagedRelease,
  version: string,
): Promise<readonly SpaceNeed[]> {
  const { machine } = host
  const { dataDir } = service.configuration
  const runtime = await runtimeToUnpack(host, service, release)
  const pulled = await imagesToPull(host, service, release)
  // An archive also has images that the machine shares with the new release.
  const imported = unplacedArchives(machine, service, release, version).map(({ name, size }) =>
    name.endsWith('.tar') ? size : size * USUAL_EXPANSION,
  )
  const images = Math.max(pulled, sum(imported))
  return [
    { what: 'the unpacked runtime', folder: `${dataDir}/data`, bytes: runtime },
    { what: 'the new images', folder: containerdRoot(service), bytes: images },
  ]
}

export const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)

function unplacedArchives(
  machine: MachineFiles,
  { configuration }: Service,
  { images }: PackagedRelease,
  version: string,
): PackagedRelease['images'] {
  const folder = imagesFolder(configuration.dataDir)
  return images.filter(
    ({ name, size }) => machine.stat(`${folder}/${placedName(name, version)}`)?.size !== size,
  )
}

async function runtimeToUnpack(
  host: Host,
  service: Service,
  release: PackagedRelease,
): Promise<number> {
  const { machine, image } = host
  const { dataDir } = service.configuration
  if (service.distribution === 'rke2') {
    const name = await nameInRelease(host, release, '', RUNTIME)
    if (name !== undefined && isUnpacked(host, dataDir, name)) return 0
  } else {
    const hash = (await image.find(release.path, EMBEDDED_ARCHIVE, 'Names'))?.slice(0, 64)
    if (hash !== undefined && machine.stat(`${dataDir}/data/${hash}`) !== undefined) return 0
  }
  return runningRuntimeBytes(machine, service)
}

/** Both distributions unpack a release to `data/NAME`, with the programs in its `bin`. */
function runningRuntimeBytes(machine: MachineFiles, service: Service): number {
  const { dataDir } = service.configuration
  const programs =
    service.distribution === 'rke2'
      ? machine.real(`${dataDir}/bin`)
      : posix.dirname(service.main.exe)
  const folder = /^(.*\/data\/[^/]+)\/bin$/.exec(programs)?.[1]
  return folder === undefined ? 0 : bytesBelow(machine, folder)
}

function bytesBelow(machine: MachineFiles, path: string): number {
  const stat = machine.link(path) === undefined ? machine.stat(path) : undefined
  if (stat?.kind !== 'directory') return stat?.size ?? 0
  return sum((machine.list(path) ?? []).map((name) => bytesBelow(machine, `${path}/${name}`)))
}

/** RKE2's runtime and static pods. containerd keeps each image both packed and unpacked. */
async function imagesToPull(
  host: Host,
  service: Service,
  release: PackagedRelease,
): Promise<number> {
  const { machine } = host
  const { dataDir } = service.configuration
  if (service.distribution !== 'rke2' || !isSafeToRun(machine, crictlOf(service).program)) return 0
  const pods = [...FIRST_STATIC_PODS, ...LATE_PODS].map((pod) =>
    staticPodImage(machine, dataDir, pod),
  )
  const runtime = await runningRuntimeImage(machine, service, pods)
  const unpacked = runningRuntimeBytes(machine, service)
  const packed = (await packedBytes(host, service, runtime)) || unpacked / USUAL_EXPANSION
  const expansion = packed > 0 && unpacked > 0 ? unpacked / packed : USUAL_EXPANSION
  let bytes = 0
  for (const running of new Set([runtime, ...pods])) {
    const [, registry, repository] = OWN_IMAGE.exec(running) ?? []
    if (registry === undefined || repository === undefined) continue
    const next = await nameInRelease(host, release, registry, repository)
    if (next === undefined || (await packedBytes(host, service, next)) !== undefined) continue
    const size = running === runtime ? packed : await packedBytes(host, service, running)
    bytes += (size ?? 0) * (1 + expansion)
  }
  return bytes
}

/** Empty if the binary does not name it. */
async function runningRuntimeImage(
  machine: MachineFiles,
  { binary, configuration }: Service,
  podImages: readonly string[],
): Promise<string> {
  const names = [...podImages, machine.text(runtimeList(configuration.dataDir))?.trim() ?? '']
  const registry = names.map((name) => OWN_IMAGE.exec(name)?.[1]).find(Boolean) ?? 'index.docker.io'
  const linked = await machine.find(binary, new RegExp(`${RUNTIME}:[\\w.-]+(?=\\0)`), 'Names')
  return linked === undefined ? '' : `${registry}/${linked}`
}

/** Undefined if containerd does not have the image, and 0 if it does not report a size. */
export async function packedBytes(
  host: Host,
  service: Service,
  name: string,
): Promise<number | undefined> {
  if (name === '') return undefined
  const { program, args } = crictlOf(service)
  const command = [program, ...args, 'inspecti', '-q', name]
  const { code, stdout } = await host.runOnMachine(command, INSPECT_MS)
  if (code !== 0) return undefined
  try {
    return inspection.parse(JSON.parse(stdout)).status.size
  } catch {
    return 0
  }
}
