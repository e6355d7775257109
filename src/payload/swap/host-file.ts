/** Changes a file that belongs to the machine's operator. */
import { posix } from 'node:path'
import type { MachineFiles } from '../machine/host.ts'
import { discard } from './replace.ts'

/** Replaces the file atomically, and keeps its owner, mode and label. A new file gets mode 0644. */
export async function rewriteHostFile(
  machine: MachineFiles,
  path: string,
  text: string,
): Promise<void> {
  const next = `${path}.drover-next`
  try {
    machine.write(next, text)
    if (machine.stat(path) === undefined) machine.setMode(next, 0o644)
    else await machine.keepAttributes(path, next)
    machine.sync(next)
    machine.rename(next, path)
  } catch (error) {
    discard(machine, next)
    throw error
  }
  machine.sync(posix.dirname(path))
}
