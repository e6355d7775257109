/**
 * Checks on each file system that the upgrade fits, and leaves what the kubelet keeps free. Below
 * its threshold, the kubelet evicts pods, including the payload's, and admits no new ones.
 */
import { posix } from 'node:path'
import { pendingBackup } from '../backup/back-up.ts'
import type { Service } from '../find/find-service.ts'
import type { PackagedRelease } from '../find/release.ts'
import { imagesFolder } from '../images/images.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import type { PayloadOptions } from '../options.ts'
import { Refusal } from '../refusal.ts'
import {
  containerdRoot,
  type EvictionThreshold,
  evictionThresholds,
} from './eviction-thresholds.ts'
import { inMib, MIB, RESERVE } from './free-space.ts'
import { copiedFiles, estimatedNeeds, packedBytes, type SpaceNeed, sum } from './space-needs.ts'

export type SpaceOptions = Pick<PayloadOptions, 'spaceCheck' | 'snapshot' | 'rollbackFrom'>

/** Several times what a release unpacks and pulls. With this much to spare, nothing is measured. */
const AMPLE = 20 * 1024 * MIB

/** @throws Refusal `NoSpace` */
export async function requireDiskSpace(
  host: Host,
  service: Service,
  release: PackagedRelease,
  version: string,
  options: SpaceOptions,
): Promise<void> {
  const { machine } = host
  const files = copiedFiles(machine, service, release, version)
  const certain = findShortage(machine, files, [])
  if (certain !== undefined) throw new Refusal('NoSpace', certain)
  if (!options.spaceCheck) return
  // A bad release may be what has filled the disk, so a rollback only has to fit.
  const thresholds = options.rollbackFrom === undefined ? evictionThresholds(machine, service) : []
  // Whether a backup fits at all is its own check, which has another override.
  const backup =
    options.snapshot && thresholds.length > 0 ? pendingBackup(machine, service, version) : []
  const known = [...files, ...backup]
  if (hasAmpleSpace(machine, service, known, thresholds)) return
  const estimated = await estimatedNeeds(host, service, release, version)
  const likely = findShortage(machine, [...known, ...estimated], thresholds)
  if (likely === undefined) return
  throw new Refusal(
    'NoSpace',
    `${likely}; free some space, or set DROVER_PAYLOAD_NO_SPACE_CHECK=true in the Plan's envs`,
  )
}

/**
 * The archive of RKE2's runtime image only saves time, so it is left out rather than refused.
 * Returns why it does not fit besides the rest of the upgrade; undefined when it does.
 */
export async function missingSpaceForExport(
  host: Host,
  service: Service,
  release: PackagedRelease,
  { name, version }: { readonly name: string; readonly version: string },
): Promise<string | undefined> {
  const { machine } = host
  const { dataDir } = service.configuration
  const files = [
    ...copiedFiles(machine, service, release, version),
    ...pendingBackup(machine, service, version),
  ]
  const thresholds = evictionThresholds(machine, service)
  if (hasAmpleSpace(machine, service, files, thresholds)) return undefined
  const bytes = (await packedBytes(host, service, name)) ?? 0
  const archive = { what: 'the archive', folder: imagesFolder(dataDir), bytes }
  const estimated = await estimatedNeeds(host, service, release, version)
  return findShortage(machine, [archive, ...files, ...estimated], thresholds)
}

/** About the largest bundled image, packed and unpacked. Its size is unknown before the pull. */
const LARGE_IMAGE = 1024 * MIB

/** Returns why a pull could make the kubelet evict pods; undefined when there is room for one. */
export function missingSpaceForPull(machine: MachineFiles, service: Service): string | undefined {
  const image = { what: 'a large image', folder: containerdRoot(service), bytes: LARGE_IMAGE }
  return findShortage(machine, [image], evictionThresholds(machine, service))
}

function hasAmpleSpace(
  machine: MachineFiles,
  service: Service,
  known: readonly SpaceNeed[],
  thresholds: readonly EvictionThreshold[],
): boolean {
  const folders = [`${service.configuration.dataDir}/data`, containerdRoot(service)]
  const margins = folders.map((folder) => ({ what: 'a margin', folder, bytes: AMPLE }))
  return findShortage(machine, [...known, ...margins], thresholds) === undefined
}

/** Describes the first file system that is too full. Those that get nothing are not checked. */
function findShortage(
  machine: MachineFiles,
  allNeeds: readonly SpaceNeed[],
  allThresholds: readonly EvictionThreshold[],
): string | undefined {
  const needs = allNeeds
    .filter(({ bytes }) => bytes > 0)
    .map((need) => ({ ...need, folder: nearestExisting(machine, need.folder) }))
  for (const { folder } of needs) {
    const isHere = (other: { readonly folder: string }): boolean =>
      shareSpace(machine, folder, other.folder)
    const parts = [...needs.filter(isHere), keptFree(allThresholds.filter(isHere))]
    const needed = sum(parts.map(({ bytes }) => bytes))
    const free = machine.freeBytes(folder)
    if (free >= needed) continue
    const list = parts.map(({ what, bytes }) => `${inMib(bytes)} for ${what}`).join(', ')
    return `not enough disk space in ${folder}: ${inMib(free)} free, ${inMib(needed)} needed (${list})`
  }
  return undefined
}

function keptFree(thresholds: readonly EvictionThreshold[]): Omit<SpaceNeed, 'folder'> {
  const [highest] = thresholds.toSorted((a, b) => b.bytes - a.bytes)
  if (highest === undefined || highest.bytes < RESERVE) return { what: 'a reserve', bytes: RESERVE }
  return { what: `the kubelet's eviction threshold ${highest.setting}`, bytes: highest.bytes }
}

/** Subvolumes of Btrfs and datasets of ZFS are devices of their own, with one pool's free space. */
const shareSpace = (machine: MachineFiles, a: string, b: string): boolean =>
  machine.fileSystem(a).device === machine.fileSystem(b).device ||
  machine.freeBytes(a) === machine.freeBytes(b)

function nearestExisting(machine: MachineFiles, folder: string): string {
  const exists = folder === '/' || machine.stat(folder) !== undefined
  return exists ? folder : nearestExisting(machine, posix.dirname(folder))
}
