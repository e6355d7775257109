/**
 * Only a preparation's pod compares its copy of an upstream binary with the original. Its checksum
 * outlasts a reboot, so that the upgrade never verifies its own copy against itself.
 */
import type { PackagedRelease } from '../find/release.ts'
import { STATE_FOLDER, writeAtomically } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'
import { Refusal } from '../refusal.ts'

/** The checksum in one line, then the origin. */
const FILE = `${STATE_FOLDER}/prepared-release`

export function recordPreparedRelease(machine: MachineFiles, release: PackagedRelease): void {
  if (release.origin === undefined) return
  machine.makeDirectory(STATE_FOLDER)
  writeAtomically(machine, FILE, `${release.sha256}\n${release.origin}`)
}

/** @throws Refusal `BadPayload` */
export function requireSameAsPrepared(machine: MachineFiles, release: PackagedRelease): void {
  if (release.origin === undefined) return
  const [sha256, ...origin] = (machine.text(FILE) ?? '').split('\n')
  if (origin.join('\n') === release.origin && sha256 !== release.sha256)
    throw new Refusal(
      'BadPayload',
      `${release.path} is a damaged copy: its checksum is ${release.sha256}, expected ${sha256}`,
    )
}
