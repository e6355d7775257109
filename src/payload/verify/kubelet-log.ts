/** RKE2 writes the kubelet's output to a file, so the service's log shows only that it exited. */
import { joinMultilineValues, parseLogLine } from '../../base/log-line.ts'
import type { Journal } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'
import { exitErrorIn, quoteExitError } from './exit-error.ts'

/** The usage text may follow the error. */
const READ_BYTES = 128 * 1024

const isLogged = (line: string): boolean => parseLogLine(line).level !== 'unknown'

const logIn = (dataDir: string): string => `${dataDir}/agent/logs/kubelet.log`

/** Undefined if the kubelet has logged something else since. */
function finalErrorIn(log = ''): string | undefined {
  return exitErrorIn(joinMultilineValues(log).split('\n').findLast(isLogged) ?? '')
}

/** Adds the error with which the kubelet has exited since the restart, unless it ran afterwards. */
export function withKubeletError(
  machine: MachineFiles,
  journal: Pick<Journal, 'dataDir' | 'restartAt' | 'startedAt'>,
  problem: string,
): string {
  const path = logIn(journal.dataDir)
  const restartAt = Date.parse(journal.restartAt ?? journal.startedAt)
  try {
    if ((machine.stat(path)?.modifiedAt ?? 0) < restartAt) return problem
    const error = finalErrorIn(machine.tail(path, READ_BYTES))
    if (error === undefined) return problem
    const quote = quoteExitError(error)
    return problem.includes(quote) ? problem : `${problem} (kubelet.log: ${quote})`
  } catch {
    return problem // The rollback must not depend on a log.
  }
}

/**
 * Returns a function that gives the error with which the kubelet has exited since its last call.
 * The first call gives none. RKE2 starts the kubelet at most every five seconds.
 */
export function kubeletExitReader(
  machine: MachineFiles,
  dataDir: string,
): () => string | undefined {
  const path = logIn(dataDir)
  let read: number | undefined
  return () => {
    const size = machine.stat(path)?.size ?? 0
    const before = read ?? size
    read = size
    // A shorter file has been rotated.
    const added = size < before ? size : size - before
    return added === 0 ? undefined : finalErrorIn(machine.tail(path, Math.min(added, READ_BYTES)))
  }
}
