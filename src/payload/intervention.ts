/**
 * Detects that an operator has stopped the service or put another binary in place. The payload then leaves the machine alone, and does not
 * install the release again until the operator asks for it.
 */
import type { Host, MachineFiles } from './host.ts'
import { type Journal, withTried } from './journal.ts'

const SYSTEMCTL_MS = 30_000
const SECONDS: Readonly<Record<string, number>> = { us: 1e-6, ms: 1e-3, s: 1, min: 60, h: 3600 }

/** Returns a function that says whether the file has another checksum by now. It reads the file again only after it has changed. */
export function replacementDetector(machine: MachineFiles, path: string, sha256: string): () => Promise<boolean> {
  let checked = ''
  return async () => {
    const stat = machine.stat(path)
    if (stat === undefined) return false
    const state = `${stat.identity} ${stat.size} ${stat.modifiedAt}`
    if (state !== checked && (await machine.sha256(path)) !== sha256) return true
    checked = state
    return false
  }
}

/** Returns what an operator has done since the new binary was put in place; undefined when nothing is known. */
export async function interventionIn(host: Host, journal: Journal): Promise<string | undefined> {
  const { binary, phase, to } = journal
  // During a rollback, the payload itself replaces the binary.
  if (phase !== 'roll-back' && (await replacementDetector(host.machine, binary, to.sha256)())) return `${binary} was replaced`
  return (await wasStopped(host, journal)) ? `${journal.unit} was stopped` : undefined
}

/**
 * A unit with `Restart=always` stays down only if it was stopped, or has reached its start limit. systemd may report `failed` for both: RKE2
 * exits with an error when it is stopped. The units of RKE2 and K3s restart too slowly to reach the limit.
 */
async function wasStopped(host: Host, { supervisor, unit }: Journal): Promise<boolean> {
  if (supervisor !== 'systemd' || unit === undefined) return false
  const properties = 'ActiveState,Job,Restart,RestartUSec,StartLimitBurst,StartLimitIntervalUSec'
  const { stdout } = await host.runOnMachine(['systemctl', 'show', `--property=${properties}`, unit], SYSTEMCTL_MS)
  const value = (name: string): string => new RegExp(`^${name}=(.*)$`, 'm').exec(stdout)?.[1] ?? ''
  // A start that waits for other units is a job of an inactive unit.
  if (value('Restart') !== 'always' || Number.parseInt(value('Job'), 10) > 0) return false
  if (value('ActiveState') !== 'failed') return value('ActiveState') === 'inactive'
  return secondsOf(value('RestartUSec')) * Number(value('StartLimitBurst')) >= secondsOf(value('StartLimitIntervalUSec'))
}

/** Parses systemd's time spans, such as `1min 30s`. NaN for other texts, such as `infinity`. */
function secondsOf(span: string): number {
  const parts = span.split(' ').map((part) => /^([\d.]+)([a-z]*)$/.exec(part))
  return parts.reduce((sum, part) => sum + Number(part?.[1]) * (SECONDS[part?.[2] || 's'] ?? Number.NaN), 0)
}

/**
 * Returns the journal with a manual rollback recorded as the last attempt's result, if there was one: the payload left the new binary in
 * place, and it is gone. This evidence is on the machine, so restoring an etcd snapshot does not erase it.
 */
export async function withManualRollback(machine: MachineFiles, journal: Journal | undefined): Promise<Journal | undefined> {
  if (journal === undefined || !leftInPlace(journal) || machine.stat(journal.binary) === undefined) return journal
  const { binary, from, to, phase } = journal
  const found = await machine.sha256(binary)
  // After a successful upgrade, a third binary may be a later release that was installed by other means.
  if (found === to.sha256 || (phase === 'done' && found !== from.sha256)) return journal
  const why = `${to.version} was rolled back manually${found === from.sha256 ? ` to ${from.version}` : ''}`
  return { ...withTried(journal, 'ManualIntervention', why), phase: 'failed', why }
}

function leftInPlace({ phase, tried }: Journal): boolean {
  if (phase === 'failed') return ['DatastoreTouched', 'NotProven'].includes(tried.at(-1)?.reason ?? '')
  return phase === 'restart' || phase === 'done'
}
