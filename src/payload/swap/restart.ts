/**
 * Restarts the service through systemd or, under another supervisor, by ending its processes, so
 * that they are started again.
 */
import { findServiceOf, type Service } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import { identityOf, listProcesses, type MachineProcess } from '../machine/processes.ts'
import { Refusal } from '../refusal.ts'

const SYSTEMCTL_MS = 60_000
/** Processes that ignore SIGTERM for this long are killed. systemd has its own limit. */
const TERM_MS = 30_000
const POLL_MS = 250

export interface Restartable {
  readonly supervisor: Service['supervisor']
  readonly unit?: string | undefined
  readonly binary: string
}

/**
 * Returns when systemd has accepted the restart or the old processes are gone. Pods keep running,
 * because their shims outlive the service.
 * @throws Refusal `Failed` when systemd refuses
 */
export async function restartService(
  host: Host,
  { supervisor, unit, binary }: Restartable,
  signal: AbortSignal,
): Promise<void> {
  if (supervisor === 'systemd' && unit !== undefined) {
    // systemd does not start a unit again that failed too often in a row.
    await host.runOnMachine(['systemctl', 'reset-failed', unit], SYSTEMCTL_MS)
    const { code, stderr } = await host.runOnMachine(
      ['systemctl', 'restart', '--no-block', unit],
      SYSTEMCTL_MS,
    )
    if (code !== 0)
      throw new Refusal(
        'Failed',
        `systemctl restart ${unit} failed (${code === undefined ? 'cannot run systemctl' : `exit code ${code}`}): ${stderr.trim().slice(-300)}`,
      )
    return
  }
  const service = findServiceOf(host, binary)
  // The service is down at the moment, and its supervisor will start the new binary.
  if (service === undefined) return
  await terminate(host, [service.main, ...childrenOf(listProcesses(host), service)], signal)
}

/**
 * Returns the service's kubelet and containerd. With SELinux they may outlive their parent, and the
 * old kubelet would keep its port.
 */
export function childrenOf(
  processes: readonly MachineProcess[],
  { main, processes: own }: Pick<Service, 'main' | 'processes'>,
): readonly MachineProcess[] {
  const parents = new Set(own.map(({ pid }) => pid))
  return processes.filter(
    ({ parent, comm, pid }) =>
      parents.has(parent) && pid !== main.pid && (comm === 'kubelet' || comm === 'containerd'),
  )
}

async function terminate(
  host: Host,
  processes: readonly MachineProcess[],
  signal: AbortSignal,
): Promise<void> {
  for (const { pid } of processes) host.kill(pid, 'SIGTERM')
  const deadline = host.clock.mono() + TERM_MS
  for (;;) {
    const alive = new Set(listProcesses(host).map(identityOf))
    const left = processes.filter((process) => alive.has(identityOf(process)))
    if (left.length === 0) return
    if (host.clock.mono() >= deadline) {
      for (const { pid } of left) host.kill(pid, 'SIGKILL')
      return
    }
    await host.clock.sleep(POLL_MS, signal)
  }
}
