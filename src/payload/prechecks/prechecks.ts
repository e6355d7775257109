/** Checks that run before anything on the machine is changed. */
import { posix } from 'node:path'
import type { Version } from '../../api/version.ts'
import { architectureOf } from '../find/elf.ts'
import type { Service } from '../find/find-service.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import { imagesFolder } from '../images/images.ts'
import { Refusal } from '../refusal.ts'
import type { PackagedRelease } from '../find/release.ts'
import { requireRestartable } from './restartable.ts'
import { checkPackage } from './rpm.ts'

/** Bytes that must stay free besides the files to write, so that the machine keeps working. */
const RESERVE = 32 * 1024 * 1024
const SYSTEMCTL_MS = 30_000
const MIB = 1024 * 1024

export interface PrecheckOptions {
  /**
   * `refuse`: do not replace a binary that belongs to an RPM package. `replace`: replace it anyway.
   */
  readonly rpm: 'refuse' | 'replace'
  readonly configCheck: boolean
}

/**
 * Call this before asking the new program for its version: a program for another architecture does
 * not run.
 */
export function checkArchitecture(
  host: Host,
  service: Pick<Service, 'binary'>,
  release: PackagedRelease,
): void {
  const own = architectureOf(host.machine.head(service.binary, 64))
  // The installed binary is already broken, so a complete one is an improvement.
  if (own === undefined) return
  if (own !== release.architecture) {
    throw new Refusal(
      'WrongArchitecture',
      `the machine's architecture is ${own}, but the binary in the upgrade image is for ${release.architecture}`,
    )
  }
}

/**
 * @throws Refusal `InvalidConfiguration`, `ReadOnly`, `NoSpace`, `OwnedByPackage`, `NotRunning`,
 *   `NotSupervised`
 */
export async function checkTarget(
  host: Host,
  service: Service,
  release: PackagedRelease,
  to: Version,
  options: PrecheckOptions,
): Promise<void> {
  const { machine } = host
  const { binary, supervisor, main } = service
  if (machine.stat(binary)?.kind !== 'file') {
    throw new Refusal(
      'NotRunning',
      `the running binary ${binary} (process ${main.pid}) no longer exists on disk; restore it before upgrading`,
    )
  }
  // Before `NotSupervised`, after which the stock script may restart the service.
  await requireRestartable(host, service, to, options)
  if (supervisor === 'none') {
    throw new Refusal(
      'NotSupervised',
      `cannot restart the service: process ${main.pid} does not belong to a systemd unit`,
    )
  }
  if (supervisor === 'systemd' && service.unit !== undefined)
    await checkUnit(host, service.unit.name)
  if (options.rpm === 'refuse') await checkPackage(host, service, to)
  const folder = posix.dirname(binary)
  checkFolder(host, folder, release.size)
  if (release.images.length === 0) return
  const images = imagesFolder(service.configuration.dataDir)
  const existing = machine.stat(images) === undefined ? service.configuration.dataDir : images
  checkFolder(
    host,
    existing,
    release.images.reduce((sum, { size }) => sum + size, 0),
  )
}

/**
 * Checks that systemctl works and that systemd knows the unit, so that it will restart the service.
 */
async function checkUnit(host: Host, unit: string): Promise<void> {
  const { code, stdout, stderr } = await host.runOnMachine(
    ['systemctl', 'show', '--property=LoadState', '--value', unit],
    SYSTEMCTL_MS,
  )
  if (code === 0 && stdout.trim() === 'loaded') return
  const output = code === 0 ? stdout.trim() : stderr.trim().slice(-200)
  throw new Refusal(
    'NotSupervised',
    `cannot restart ${unit} with systemd: ${output || (code === undefined ? 'cannot run systemctl' : `systemctl exited with code ${code}`)}`,
  )
}

function checkFolder({ machine }: Host, folder: string, bytes: number): void {
  const code = machine.unwritable(folder)
  if (code !== undefined) {
    const transactional = machine.stat('/usr/sbin/transactional-update') !== undefined
    const advice = transactional
      ? 'the operating system uses transactional updates, so install the new version with transactional-update and reboot, or move the RKE2 installation to /opt/rke2'
      : 'make the directory writable, or move the RKE2 installation to /opt/rke2'
    throw new Refusal('ReadOnly', `cannot write to ${folder} (${code}); ${advice}`)
  }
  const problem = missingSpace(machine, folder, bytes)
  if (problem !== undefined) throw new Refusal('NoSpace', problem)
}

/** Returns why this many bytes do not fit into the folder; undefined when they do. */
export function missingSpace(
  machine: MachineFiles,
  folder: string,
  bytes: number,
): string | undefined {
  const free = machine.freeBytes(folder)
  if (free >= bytes + RESERVE) return undefined
  const [needed, left] = [bytes + RESERVE, free].map((size) => Math.ceil(size / MIB))
  return `not enough disk space in ${folder}: ${left} MiB free, ${needed} MiB needed`
}
