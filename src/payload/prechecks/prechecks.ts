/** Checks that run before anything on the machine is changed. */
import type { Version } from '../../api/releases/version.ts'
import { architectureOf } from '../find/elf.ts'
import type { Service } from '../find/find-service.ts'
import type { PackagedRelease } from '../find/release.ts'
import { imagesFolder } from '../images/images.ts'
import { withRoom } from '../images/runtime-archive.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import type { PayloadOptions } from '../options.ts'
import { Refusal } from '../refusal.ts'
import { requireDiskSpace, type SpaceOptions } from './disk-space.ts'
import { refuseAlpineBuild, requireLastingBinary, requireWritableBinary } from './host-system.ts'
import { requireRestartable } from './restartable.ts'
import { checkPackage } from './rpm.ts'

const SYSTEMCTL_MS = 30_000

export type PrecheckOptions = SpaceOptions &
  Pick<PayloadOptions, 'rpm' | 'configCheck' | 'hostCheck'>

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
  const { binary, main } = service
  if (machine.stat(binary)?.kind !== 'file') {
    throw new Refusal(
      'NotRunning',
      `the running binary ${binary} (process ${main.pid}) no longer exists on disk; restore it before upgrading`,
    )
  }
  // Before `NotSupervised`, after which the stock script may restart the service.
  await requireRestartable(host, service, to, options)
  await requireSupervisor(host, service)
  requireWritableBinary(machine, service)
  if (options.hostCheck) {
    requireLastingBinary(machine, service)
    await refuseAlpineBuild(machine, service)
  }
  if (options.rpm === 'refuse') await checkPackage(host, service, to)
  if (release.images.length > 0) checkImagesFolder(machine, service.configuration.dataDir)
  await withRoom(host, service.configuration.dataDir, () =>
    requireDiskSpace(host, service, release, to.text, options),
  )
}

/** @throws Refusal `NotSupervised` unless something will start the service again */
export async function requireSupervisor(host: Host, service: Service): Promise<void> {
  const { supervisor, main } = service
  if (supervisor === 'none') {
    throw new Refusal(
      'NotSupervised',
      `cannot restart the service: process ${main.pid} does not belong to a systemd unit`,
    )
  }
  if (supervisor === 'systemd' && service.unit !== undefined)
    await checkUnit(host, service.unit.name)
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

function checkImagesFolder(machine: MachineFiles, dataDir: string): void {
  const folder = machine.stat(imagesFolder(dataDir)) === undefined ? dataDir : imagesFolder(dataDir)
  const code = machine.unwritable(folder)
  if (code === undefined) return
  throw new Refusal(
    'ReadOnly',
    `cannot write the release's images to ${folder} (${code}); make the directory writable`,
  )
}
