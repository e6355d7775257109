/**
 * RKE2 unpacks its kubelet and containerd from the image `rke2-runtime` before containerd runs. It
 * searches the archives below `agent/images` and otherwise downloads the image, even if containerd
 * has it (`Stage` in RKE2's pkg/bootstrap). So the payload exports the image ahead of time, and
 * lets RKE2 find it during the restart. The archive only saves time: every failure here is logged
 * and ignored.
 *
 * If the download delays the start beyond about 20 s, RKE2 stops the old etcd first. On real RKE2,
 * etcd was then down for 44 to 126 s instead of 2 to 6.
 */
import { createHash } from 'node:crypto'
import { messageOf } from '../../base/errors.ts'
import type { Service } from '../find/find-service.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import { imagesFolder, removeImages } from './images.ts'
import { missingSpaceForExport } from '../prechecks/disk-space.ts'
import { exportImage } from './export-image.ts'
import { runtimeImage, runtimeList } from './pull.ts'
import { Refusal } from '../refusal.ts'
import type { PackagedRelease } from '../find/release.ts'

/** Leaves room for the archive, the files that RKE2 unpacks from it, and the new binary. */
const MIN_FREE_BYTES = 1024 ** 3
/** An archive's last file is `oci-layout`, which contains this word. */
const LAST_FILE_CONTENT = 'imageLayoutVersion'
const TAIL_BYTES = 2048

/**
 * A subfolder, because any file directly in `agent/images` stops RKE2 from updating its pull lists
 * (`checkPreloadedImages` in pkg/images). The search includes subfolders, and skips files with an
 * unknown extension (`FindImage` in rancher/wharfie's pkg/tarfile).
 */
const folderIn = (dataDir: string): string => `${imagesFolder(dataDir)}/runtime.drover-export`

/** RKE2 ignores the archive under this name, so it can wait for the upgrade. */
function stagedPath(dataDir: string, image: string): string {
  const mark = createHash('sha256').update(image).digest('hex').slice(0, 16)
  return `${folderIn(dataDir)}/${mark}.staged`
}

const placedPath = (dataDir: string): string => `${folderIn(dataDir)}/rke2-runtime.tar`

/** The pod that prepared the node ahead may still be ending, so each export has its own file. */
const partialPath = ({ clock }: Host, dataDir: string): string =>
  `${folderIn(dataDir)}/${clock.wall()}.partial`

export interface RuntimeExport {
  readonly service: Service
  readonly release: PackagedRelease
  readonly version: string
}

type Say = (text: string) => void

/**
 * Call this after `pullImages`. Removes all other files, such as those of an interrupted
 * export or of another release.
 */
export async function stageRuntimeArchive(
  host: Host,
  { service, release, version }: RuntimeExport,
  say: Say,
): Promise<void> {
  const { machine } = host
  const { dataDir } = service.configuration
  const folder = folderIn(dataDir)
  try {
    const name = await runtimeImage(host, service, release)
    if (name !== undefined && isComplete(machine, stagedPath(dataDir, name))) return
    removeRuntimeArchive(host, dataDir, say)
    if (name === undefined) return
    machine.makeDirectory(folder)
    if (machine.freeBytes(folder) < MIN_FREE_BYTES)
      throw new Error(`less than 1 GiB is free in ${folder}`)
    const shortage = await missingSpaceForExport(host, service, release, { name, version })
    if (shortage !== undefined) throw new Error(shortage)
    const partial = partialPath(host, dataDir)
    await exportImage(host, { dataDir, name, architecture: release.architecture }, partial)
    if (!isComplete(machine, partial)) throw new Error('the archive is incomplete')
    machine.sync(partial)
    machine.rename(partial, stagedPath(dataDir, name))
    say(`exported ${name} to ${folder}`)
  } catch (error) {
    giveUp(host, dataDir, error, say)
  }
}

/** Call this right before the swap. It exports nothing, because the node is cordoned. */
export async function placeRuntimeArchive(
  host: Host,
  { service, release }: Omit<RuntimeExport, 'version'>,
  say: Say,
): Promise<void> {
  const { machine } = host
  const { dataDir } = service.configuration
  try {
    const name = await runtimeImage(host, service, release)
    if (name === undefined) return removeRuntimeArchive(host, dataDir, say)
    if (isComplete(machine, stagedPath(dataDir, name)))
      machine.rename(stagedPath(dataDir, name), placedPath(dataDir))
    // An interrupted attempt may have placed it.
    if (!isComplete(machine, placedPath(dataDir))) {
      say('the rke2-runtime image was not exported before the upgrade, so RKE2 may download it')
      return removeRuntimeArchive(host, dataDir, say)
    }
    machine.sync(folderIn(dataDir))
    // RKE2 updates this list only when it downloads the image. Otherwise the old image would stay
    // pinned in containerd instead of the new.
    if (machine.stat(runtimeList(dataDir)) === undefined) return
    // Not `writeAtomically`, whose temporary file would be directly in `agent/images`.
    const partial = partialPath(host, dataDir)
    machine.write(partial, `${name}\n`)
    await machine.keepAttributes(runtimeList(dataDir), partial)
    machine.rename(partial, runtimeList(dataDir))
    machine.sync(imagesFolder(dataDir))
  } catch (error) {
    giveUp(host, dataDir, error, say)
  }
}

/** An interrupted upgrade to another release may have left it. */
export function removePlacedArchive(machine: MachineFiles, dataDir: string): void {
  if (machine.stat(placedPath(dataDir)) !== undefined) machine.remove(placedPath(dataDir))
}

function giveUp(host: Host, dataDir: string, error: unknown, say: Say): void {
  say(
    `cannot export the rke2-runtime image from containerd, so RKE2 may have to download it after the restart: ${messageOf(error)}`,
  )
  removeRuntimeArchive(host, dataDir, say)
}

/**
 * Call this when the new release has started or failed. RKE2 would import the archive into
 * containerd at every start.
 */
export function removeRuntimeArchive(host: Host, dataDir: string, say: Say): void {
  const folder = folderIn(dataDir)
  try {
    const paths = (host.machine.list(folder) ?? []).map((name) => `${folder}/${name}`)
    removeImages(host, paths)
  } catch (error) {
    say(`cannot remove the temporary image archive in ${folder}: ${messageOf(error)}`)
  }
}

/**
 * RKE2 links `bin` to the release once it has unpacked all of it (`Stage`). Then it starts
 * containerd, and would import the archive that came from there.
 */
export function removeUnpackedArchive(
  host: Host,
  dataDir: string,
  version: string,
  say: Say,
): void {
  const programs = host.machine.link(`${dataDir}/bin`)
  if (programs?.includes(`/data/${version.replace('+', '-')}-`) === true)
    removeRuntimeArchive(host, dataDir, say)
}

/** If the step lacks disk space and an archive is staged, removes that and runs the step again. */
export async function withRoom<T>(
  { machine }: Host,
  dataDir: string,
  step: () => Promise<T>,
): Promise<T> {
  try {
    return await step()
  } catch (error) {
    if (!(error instanceof Refusal) || error.reason !== 'NoSpace') throw error
    const folder = folderIn(dataDir)
    const names = (machine.list(folder) ?? []).filter((name) => /\.(?:staged|partial)$/.test(name))
    if (names.length === 0) throw error
    for (const name of names) machine.remove(`${folder}/${name}`)
    return await step()
  }
}

const isComplete = (machine: MachineFiles, path: string): boolean =>
  machine.tail(path, TAIL_BYTES)?.includes(LAST_FILE_CONTENT) === true
