/**
 * Checks whether the running process uses the binary on disk. After a replacement the old program
 * may still run.
 */
import { type Service, UNPACKED } from './find-service.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import { startedAt } from '../machine/processes.ts'

/** The K3s binary embeds the archive that it unpacks, under a name that contains its checksum. */
export const EMBEDDED_ARCHIVE = /[0-9a-f]{64}\.tar\.(?:zst|xz|gz)/

/** Returns the archive's checksum, which is also the name of the folder that it is unpacked to. */
export async function embeddedArchiveOf(
  machine: MachineFiles,
  binary: string,
): Promise<string | undefined> {
  return (await machine.find(binary, EMBEDDED_ARCHIVE, 'Names'))?.slice(0, 64)
}

/** Returns true when the running program is the one in the file. */
export async function runsInstalledBinary(
  host: Host,
  { main, binary, direct }: Service,
): Promise<boolean> {
  const { machine } = host
  const running = `/proc/${main.pid}/exe`
  if (direct) {
    const [file, image] = [machine.stat(binary), machine.stat(running)]
    if (file === undefined) return false
    if (file.identity === image?.identity) return true
    try {
      return (await machine.sha256(running)) === (await machine.sha256(binary))
    } catch {
      return false // The process ended while it was read.
    }
  }
  const embedded = await embeddedArchiveOf(machine, binary)
  const unpacked = UNPACKED.exec(main.exe)?.[1]
  if (embedded !== undefined) return embedded === unpacked
  // The file does not name what it unpacks, so only the times can be compared.
  const [file, started] = [machine.stat(binary), startedAt(machine, main)]
  return file !== undefined && started !== undefined && started >= file.modifiedAt
}
