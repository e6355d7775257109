/**
 * The commands that roll a server back by hand. They are kept on the machine, because they are
 * needed when no API server answers.
 */
import { posix } from 'node:path'
import { formatTime } from '../base/clock.ts'
import { shellQuote } from '../base/text.ts'
import { hasLocalDatastore } from './datastore.ts'
import type { MachineFiles } from './host.ts'
import { type Journal, STATE_FOLDER, writeAtomically } from './journal.ts'
import { discard, previousOf, readPrevious } from './replace.ts'

export const INSTRUCTIONS_FILE = `${STATE_FOLDER}/rollback.txt`
/** The time of the swap is recorded in whole seconds. */
const ROUNDING_MS = 1000

interface Snapshot {
  readonly path: string
  readonly takenAt: number
}

/**
 * Call this before the binary is replaced, so that the file exists whatever happens to the payload
 * afterwards.
 */
export function writeRollbackInstructions(machine: MachineFiles, journal: Journal): void {
  if (journal.role !== 'server') return
  const { from, to, binary, updatedAt } = journal
  const snapshot = snapshotBefore(machine, journal, Number.POSITIVE_INFINITY)
  const lines = [
    `At ${updatedAt}, Drover began to upgrade ${binary} from ${from.version} to ${to.version}.`,
    `The state of that upgrade is in ${STATE_FOLDER}/journal.json.`,
    '',
    `Before you roll this server back to ${from.version}, check these points:`,
    '',
    `- If this was not the first server to be upgraded to ${to.version}, restore the datastore on the server that was upgraded first instead.`,
    '  Snapshots from servers that were upgraded later already contain data written by the new version.',
    `- If "${binary} --version" reports ${from.version}, omit the mv command below. Otherwise, check that the backup ${previousOf(binary)} exists.`,
    `- Restoring the datastore undoes all changes to the cluster since ${snapshot === undefined ? 'the backup was taken' : formatTime(snapshot.takenAt)}.`,
    '',
    'Then run these commands. Text in angle brackets is a step that you have to take yourself.',
    '',
    `  ${commandsWith(machine, journal, snapshot)}`,
    '',
    'After the restore, the other servers must rejoin the cluster: see docs/manual-rollback.md in the Drover repository.',
  ]
  writeAtomically(machine, INSTRUCTIONS_FILE, `${lines.join('\n')}\n`)
}

/** Call this when the old release runs again. Never throws. */
export const removeRollbackInstructions = (machine: MachineFiles): void =>
  discard(machine, INSTRUCTIONS_FILE)

/** Returns the commands for a manual restore, with descriptions of steps that have no command. */
export function restoreCommand(machine: MachineFiles, journal: Journal): string {
  // A later snapshot may contain what the new release has written.
  const record = readPrevious(machine, journal.binary)
  const swappedAt =
    Date.parse(record?.installed.sha256 === journal.to.sha256 ? record.at : '') ||
    Date.parse(journal.updatedAt)
  return commandsWith(machine, journal, snapshotBefore(machine, journal, swappedAt + ROUNDING_MS))
}

function commandsWith(
  machine: MachineFiles,
  journal: Journal,
  snapshot: Snapshot | undefined,
): string {
  const { binary, distribution, role, supervisor, unit } = journal
  const service =
    unit?.replace(/\.service$/, '') ?? (distribution === 'k3s' ? 'k3s' : `rke2-${role}`)
  const serviceCommand = (verb: 'stop' | 'start'): string =>
    supervisor === 'openrc'
      ? `rc-service ${service} ${verb}`
      : `systemctl ${verb} ${shellQuote(service)}`
  const killAll = shellQuote(`${posix.dirname(binary)}/${distribution}-killall.sh`)
  return [
    serviceCommand('stop'),
    // K3s' script fails at its last step on a machine without iptables, and its datastore has
    // stopped with the service.
    distribution === 'k3s' ? `{ ${killAll} || true; }` : killAll,
    `mv ${shellQuote(previousOf(binary))} ${shellQuote(binary)}`,
    restoreStep(machine, journal, snapshot),
    serviceCommand('start'),
  ].join(' && ')
}

/**
 * A shell rejects a line with a step in angle brackets, so pasting it cannot start the old release
 * on the new data.
 */
function restoreStep(
  machine: MachineFiles,
  journal: Journal,
  snapshot: Snapshot | undefined,
): string {
  const {
    binary,
    dataDir,
    distribution,
    externalDatastore,
    staticPods,
    restoreFlags = [],
  } = journal
  const database = `${dataDir}/server/db`
  if (externalDatastore || (distribution === 'k3s' && !hasLocalDatastore(machine, dataDir)))
    return '<restore the backup of the external datastore>'
  if (
    machine.stat(`${database}/etcd`) === undefined &&
    machine.stat(`${database}/state.db`) !== undefined
  ) {
    return `<restore your backup of ${database}>`
  }
  if (distribution === 'rke2' && staticPods?.includes('etcd') === false)
    return '<restore an etcd snapshot on a server that runs etcd>'
  const flags = [
    ...restoreFlags,
    ...(dataDir === `/var/lib/rancher/${distribution}` ? [] : [`--data-dir=${dataDir}`]),
  ].map(shellQuote)
  const path = snapshot === undefined ? '<SNAPSHOT>' : shellQuote(snapshot.path)
  return [
    shellQuote(binary),
    'server',
    ...flags,
    '--cluster-reset',
    `--cluster-reset-restore-path=${path}`,
  ].join(' ')
}

/** Returns the newest snapshot on the machine that was taken before the given time. */
function snapshotBefore(
  machine: MachineFiles,
  { snapshots: folder }: Journal,
  time: number,
): Snapshot | undefined {
  return (machine.list(folder) ?? [])
    .map((name) => ({ path: `${folder}/${name}`, stat: machine.stat(`${folder}/${name}`) }))
    .flatMap(({ path, stat }) =>
      stat?.kind === 'file' && stat.modifiedAt < time ? [{ path, takenAt: stat.modifiedAt }] : [],
    )
    .toSorted((a, b) => b.takenAt - a.takenAt)[0]
}
