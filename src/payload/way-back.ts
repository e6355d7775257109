/** The commands that roll a server back by hand. They are kept on the machine, because they are needed when no API server answers. */
import { posix } from 'node:path'
import { formatTime } from '../base/clock.ts'
import { hasLocalDatastore } from './datastore.ts'
import type { MachineFiles } from './host.ts'
import { type Journal, STATE_FOLDER, writeWhole } from './journal.ts'
import { previousOf, readPrevious } from './replace.ts'

export const WAY_BACK = `${STATE_FOLDER}/rollback.txt`
/** The time of the swap is recorded in whole seconds. */
const ROUNDING_MS = 1000

interface Snapshot {
  readonly path: string
  readonly takenAt: number
}

/** Call this before the binary is replaced, so that the file exists whatever happens to the payload afterwards. */
export function writeWayBack(machine: MachineFiles, journal: Journal): void {
  if (journal.role !== 'server') return
  const { from, to, binary, updatedAt } = journal
  const snapshot = snapshotBefore(machine, journal, Number.POSITIVE_INFINITY)
  const lines = [
    `At ${updatedAt}, Drover began to upgrade ${binary} from ${from.version} to ${to.version}.`,
    `The state of that upgrade is in ${STATE_FOLDER}/journal.json.`,
    '',
    `If "${binary} --version" reports ${to.version}, this rolls the server back to ${from.version}:`,
    '',
    `  ${commandsWith(machine, journal, snapshot)}`,
    '',
    ...(snapshot === undefined ? [] : [`The snapshot was taken at ${formatTime(snapshot.takenAt)}.`]),
    'Restoring the datastore undoes all later changes to the cluster. Other servers have to join again afterwards:',
    'see "Rolling back a server by hand" in docs/payload.md of Drover.',
  ]
  writeWhole(machine, WAY_BACK, `${lines.join('\n')}\n`)
}

/** Returns the commands that restore the server by hand, and words for steps without a command. */
export function restoreCommand(machine: MachineFiles, journal: Journal): string {
  // A later snapshot may contain what the new release has written.
  const record = readPrevious(machine, journal.binary)
  const swappedAt = Date.parse(record?.installed.sha256 === journal.to.sha256 ? record.at : '') || Date.parse(journal.updatedAt)
  return commandsWith(machine, journal, snapshotBefore(machine, journal, swappedAt + ROUNDING_MS))
}

function commandsWith(machine: MachineFiles, journal: Journal, snapshot: Snapshot | undefined): string {
  const { binary, distribution, role, supervisor, unit } = journal
  const service = unit?.replace(/\.service$/, '') ?? (distribution === 'k3s' ? 'k3s' : `rke2-${role}`)
  const order = (verb: 'stop' | 'start'): string =>
    supervisor === 'openrc' ? `rc-service ${service} ${verb}` : `systemctl ${verb} ${quoted(service)}`
  const killAll = `${posix.dirname(binary)}/${distribution}-killall.sh`
  const away = [order('stop'), quoted(killAll), `mv ${quoted(previousOf(binary))} ${quoted(binary)}`].join(' && ')
  return `${away}${restoring(machine, journal, snapshot)}${order('start')}`
}

function restoring(machine: MachineFiles, journal: Journal, snapshot: Snapshot | undefined): string {
  const { binary, dataDir, distribution, externalDatastore } = journal
  const database = `${dataDir}/server/db`
  if (externalDatastore || (distribution === 'k3s' && !hasLocalDatastore(machine, dataDir)))
    return '; restore the backup of the external datastore; '
  if (machine.stat(`${database}/etcd`) === undefined && machine.stat(`${database}/state.db`) !== undefined)
    return `; put back the copy of ${database} from before; `
  return ` && ${quoted(binary)} server --cluster-reset --cluster-reset-restore-path=${quoted(snapshot?.path ?? 'SNAPSHOT')} && `
}

/** Returns the newest snapshot on the machine that was taken before the given time. */
function snapshotBefore(machine: MachineFiles, { snapshots: folder }: Journal, time: number): Snapshot | undefined {
  return (machine.list(folder) ?? [])
    .map((name) => ({ path: `${folder}/${name}`, stat: machine.stat(`${folder}/${name}`) }))
    .flatMap(({ path, stat }) => (stat?.kind === 'file' && stat.modifiedAt < time ? [{ path, takenAt: stat.modifiedAt }] : []))
    .toSorted((a, b) => b.takenAt - a.takenAt)[0]
}

/** Operators paste these commands into a root shell. */
const quoted = (word: string): string => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)
