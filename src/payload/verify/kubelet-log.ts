/** RKE2 writes the kubelet's output to a file, so the service's log shows only that it exited. */
import { shortenLine } from '../../base/log-excerpt.ts'
import type { Journal } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'

/** The usage text may follow the error. */
const READ_BYTES = 128 * 1024
const MAX_CAUSE = 200
/** Kubernetes, `Run` in component-base/cli. */
const EXIT_ERROR = /"command failed" err="(.*)"|^Error: (.*)/
const LOG_LINE = /^(?:[IWEF]\d{4}|Error:) /

/** Adds the error with which the kubelet has exited since the restart, unless it ran afterwards. */
export function withKubeletError(machine: MachineFiles, journal: Journal, problem: string): string {
  const path = `${journal.dataDir}/agent/logs/kubelet.log`
  const restartAt = Date.parse(journal.restartAt ?? journal.startedAt)
  try {
    if ((machine.stat(path)?.modifiedAt ?? 0) < restartAt) return problem
    const lines = (machine.tail(path, READ_BYTES) ?? '').split('\n')
    const error = EXIT_ERROR.exec(lines.findLast((line) => LOG_LINE.test(line)) ?? '')
    if (error === null) return problem
    return `${problem} (kubelet.log: ${shortenLine(error[1] ?? error[2] ?? '', MAX_CAUSE)})`
  } catch {
    return problem // The rollback must not depend on a log.
  }
}
