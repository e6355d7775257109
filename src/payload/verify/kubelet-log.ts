/** RKE2 writes the kubelet's output to a file, so the service's log shows only that it exited. */
import type { Journal } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'
import { exitErrorIn } from './exit-error.ts'

/** The usage text may follow the error. */
const READ_BYTES = 128 * 1024
const LOG_LINE = /^(?:[IWEF]\d{4}|Error:) /

const logIn = (dataDir: string): string => `${dataDir}/agent/logs/kubelet.log`

/** Adds the error with which the kubelet has exited since the restart, unless it ran afterwards. */
export function withKubeletError(machine: MachineFiles, journal: Journal, problem: string): string {
  const path = logIn(journal.dataDir)
  const restartAt = Date.parse(journal.restartAt ?? journal.startedAt)
  try {
    if ((machine.stat(path)?.modifiedAt ?? 0) < restartAt) return problem
    const lines = (machine.tail(path, READ_BYTES) ?? '').split('\n')
    const error = exitErrorIn(lines.findLast((line) => LOG_LINE.test(line)) ?? '')
    return error === undefined || problem.includes(error)
      ? problem
      : `${problem} (kubelet.log: ${error})`
  } catch {
    return problem // The rollback must not depend on a log.
  }
}

/**
 * Returns a function that gives the errors with which the kubelet has exited since its last call.
 * The first call gives none.
 */
export function kubeletExitReader(machine: MachineFiles, dataDir: string): () => readonly string[] {
  const path = logIn(dataDir)
  let read: number | undefined
  return () => {
    const size = machine.stat(path)?.size ?? 0
    const before = read ?? size
    read = size
    // A shorter file has been rotated.
    const added = size < before ? size : size - before
    if (added === 0) return []
    const lines = (machine.tail(path, Math.min(added, READ_BYTES)) ?? '').split('\n')
    return lines.flatMap((line) => exitErrorIn(line) ?? [])
  }
}
