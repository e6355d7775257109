/**
 * Detects that an operator has stopped the service or put another binary in place during an
 * upgrade. The payload then leaves the machine alone.
 */
import type { Host, MachineFiles } from '../machine/host.ts'
import type { Journal } from '../journal/journal.ts'

const SYSTEMCTL_MS = 30_000
/** systemd kills a unit that has not stopped after 90 s. */
const STOP_MS = 100_000
const POLL_MS = 500
const SECONDS: Readonly<Record<string, number>> = { us: 1e-6, ms: 1e-3, s: 1, min: 60, h: 3600 }

/**
 * Returns a function that reports whether the file's checksum has changed. It reads the file again
 * only after its metadata has changed.
 */
export function replacementDetector(
  machine: MachineFiles,
  path: string,
  sha256: string,
): () => Promise<boolean> {
  let checked = ''
  return async () => {
    const stat = machine.stat(path)
    if (stat === undefined) return false
    const state = `${stat.identity} ${stat.size} ${stat.modifiedAt} ${stat.changedAt}`
    if (state !== checked && (await machine.sha256(path)) !== sha256) return true
    checked = state
    return false
  }
}

/**
 * Returns what an operator has done since the new binary was put in place; undefined when nothing
 * is known.
 */
export async function interventionIn(host: Host, journal: Journal): Promise<string | undefined> {
  const { binary, phase, to } = journal
  // During a rollback, the payload itself replaces the binary.
  if (phase !== 'roll-back' && (await replacementDetector(host.machine, binary, to.sha256)()))
    return `${binary} was replaced`
  return (await wasStopped(host, journal)) ? `${journal.unit} was stopped` : undefined
}

/**
 * A unit with `Restart=always` stays down only if it was stopped, or has reached its start limit.
 * systemd may report `failed` for both: RKE2 exits with an error when it is stopped. The units of
 * RKE2 and K3s restart too slowly to reach the limit.
 */
async function wasStopped(host: Host, { supervisor, unit }: Journal): Promise<boolean> {
  if (supervisor !== 'systemd' || unit === undefined) return false
  const value = await settledProperties(host, unit)
  // A start that waits for other units is a job of an inactive unit.
  if (value('Restart') !== 'always' || Number.parseInt(value('Job'), 10) > 0) return false
  const belowLimit =
    secondsOf(value('RestartUSec')) * Number(value('StartLimitBurst')) >=
    secondsOf(value('StartLimitIntervalUSec'))
  if (value('ActiveState') !== 'inactive' && !(value('ActiveState') === 'failed' && belowLimit))
    return false
  const system = await host.runOnMachine(['systemctl', 'is-system-running'], SYSTEMCTL_MS)
  // Neither an intervention nor a failure of the release. The next pod verifies it after the
  // reboot.
  if (system.stdout.trim() === 'stopping') throw new Error('the machine is shutting down')
  return true
}

/** Waits while the unit is stopping, because a stop and a restart look the same until then. */
async function settledProperties(host: Host, unit: string): Promise<(name: string) => string> {
  const properties = 'ActiveState,Job,Restart,RestartUSec,StartLimitBurst,StartLimitIntervalUSec'
  const deadline = host.clock.mono() + STOP_MS
  for (;;) {
    const { stdout } = await host.runOnMachine(
      ['systemctl', 'show', `--property=${properties}`, unit],
      SYSTEMCTL_MS,
    )
    const value = (name: string): string =>
      new RegExp(`^${name}=(.*)$`, 'm').exec(stdout)?.[1] ?? ''
    if (value('ActiveState') !== 'deactivating' || host.clock.mono() >= deadline) return value
    await host.clock.sleep(POLL_MS)
  }
}

/** Parses systemd's time spans, such as `1min 30s`. NaN for other texts, such as `infinity`. */
function secondsOf(span: string): number {
  const parts = span.split(' ').map((part) => /^([\d.]+)([a-z]*)$/.exec(part))
  return parts.reduce(
    (sum, part) => sum + Number(part?.[1]) * (SECONDS[part?.[2] || 's'] ?? Number.NaN),
    0,
  )
}
