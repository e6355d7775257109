/**
 * The steps that roll a cluster back by hand. They are kept on each server, because they are needed
 * when no API server answers.
 */
import { formatTime } from '../../base/clock.ts'
import { datastoreOf } from './datastore.ts'
import type { Datastore } from '../find/find-datastore.ts'
import type { MachineFiles } from '../machine/host.ts'
import { type Backup, type Journal, STATE_FOLDER, writeAtomically } from '../journal/journal.ts'
import { discard, readPrevious } from '../swap/replace.ts'
import { RESTORE_SCRIPT, restoreScript } from './restore-script.ts'
import {
  rejoinServer,
  removeRejoinSettings,
  restartOldAgent,
  restoreServer,
  startOldServer,
  stopServer,
} from './rollback-commands.ts'

export const INSTRUCTIONS_FILE = `${STATE_FOLDER}/rollback.txt`
/** The time of the swap is recorded in whole seconds. */
const ROUNDING_MS = 1000

interface Step {
  readonly text: readonly string[]
  readonly command: string
}

/**
 * Call this before the binary is replaced, so that the file exists whatever happens to the payload
 * afterwards.
 */
export function writeRollbackInstructions(machine: MachineFiles, journal: Journal): void {
  const { from, to, binary, phase, startedAt } = journal
  const datastore = datastoreOf(machine, journal)
  const before = phase === 'replace' ? Number.POSITIVE_INFINITY : swappedAt(machine, journal)
  const backup = backupBefore(machine, journal, datastore, before)
  writeAtomically(machine, RESTORE_SCRIPT, restoreScript(journal, datastore, backup?.path))
  if (journal.role !== 'server') return
  const steps: readonly Step[] = [
    ...serverSteps(journal, datastore, backup?.path),
    {
      text: ['On every agent: put the old release back if it was upgraded, and restart it.'],
      command: restartOldAgent(journal),
    },
    ...cleanupSteps(journal, datastore),
  ]
  const lines = [
    `At ${startedAt}, Drover began to upgrade ${binary} from ${from.version} to ${to.version}.`,
    `The state of that upgrade, and the cause of a failure, are in ${STATE_FOLDER}/journal.json.`,
    '',
    `These steps roll the cluster back to ${from.version}.`,
    `Restoring the datastore undoes all changes to the cluster since ${backup?.takenAt ?? 'the backup was taken'}.`,
    ...cautions(journal, datastore),
    'Run each command as root, and finish each step on all its machines before the next one.',
    'Replace text in angle brackets. On other machines, adapt paths and service names that differ.',
    '',
    ...steps.flatMap(({ text, command }, index) => [
      `${index + 1}. ${text.join('\n')}`,
      '',
      `  ${command}`,
      '',
    ]),
    `${steps.length + 1}. The restored Plans may still request ${to.version}. Set them back with "drover rollback --to ${from.version}", or change their version in Git or Rancher.`,
  ]
  writeAtomically(machine, INSTRUCTIONS_FILE, `${lines.join('\n')}\n`)
}

/** Call this when the old release runs again. Never throws. */
export function removeRollbackInstructions(machine: MachineFiles): void {
  discard(machine, INSTRUCTIONS_FILE)
  discard(machine, RESTORE_SCRIPT)
}

/** Returns the commands for this server, with descriptions of steps that have no command. */
export function restoreCommand(machine: MachineFiles, journal: Journal): string {
  const datastore = datastoreOf(machine, journal)
  const backup = backupBefore(machine, journal, datastore, swappedAt(machine, journal))
  const command = restoreServer(journal, datastore, backup?.path)
  // Only SQLite rules out other servers.
  return datastore.kind === 'SQLite'
    ? command
    : `<stop every other server> && ${command} && <continue with step 3 of ${INSTRUCTIONS_FILE}>`
}

function cautions({ to }: Journal, { kind }: Datastore): readonly string[] {
  switch (kind) {
    case 'Etcd':
    case 'EtcdElsewhere':
      return [
        `Use this file from the etcd server that was upgraded first, if any: snapshots of later ones contain data written by ${to.version}.`,
      ]
    case 'Unknown':
      return [
        'Drover found no datastore on this server and assumes an external one. If other servers run etcd, use this file from the one that was upgraded first.',
      ]
    default:
      return []
  }
}

function serverSteps(
  journal: Journal,
  datastore: Datastore,
  backup: string | undefined,
): readonly Step[] {
  const stop = (where: string): Step => ({
    text: [
      `On ${where}: stop the service and its pods.`,
      'Servers that keep running accept changes that are then lost.',
    ],
    command: stopServer(journal),
  })
  const restore: Step = {
    text: [
      'On this server: put the old release back, restore the datastore and start the service.',
    ],
    command: restoreServer(journal, datastore, backup),
  }
  const reset = (where: string): Step => ({
    text: [
      `On ${where}: put the old release back, restore the snapshot and start the service.`,
      "If the service's command line has flags such as --node-name or --node-ip, add them before --cluster-reset.",
    ],
    command: restoreServer(journal, { kind: 'Etcd' }, backup),
  })
  const rejoin: Step = {
    text: [
      'On every other server: join the restored server, one at a time. ADDRESS is its IP address or name (IPv6 in square brackets).',
      "If the service's command line has --server, change that to the restored server first.",
      'Never start a server without its db folder unless it points to the restored server: it would found a new, empty cluster.',
    ],
    command: rejoinServer(journal),
  }
  const start: Step = {
    text: ['On every other server: put the old release back if it was upgraded, and start it.'],
    command: startOldServer(journal),
  }
  switch (datastore.kind) {
    case 'SQLite':
      return [restore]
    case 'Etcd':
      return [stop('every other server'), reset('this server'), rejoin]
    case 'EtcdElsewhere':
      return [stop('every server'), reset('one server that runs etcd'), rejoin]
    default:
      return [stop('every other server'), restore, start]
  }
}

function cleanupSteps(journal: Journal, { kind }: Datastore): readonly Step[] {
  if (kind !== 'Etcd' && kind !== 'EtcdElsewhere') return []
  return [
    {
      text: ['On every other server: once it has joined, remove the settings of step 3.'],
      command: removeRejoinSettings(journal),
    },
  ]
}

/** A later snapshot may contain what the new release has written. */
function swappedAt(machine: MachineFiles, { binary, to, updatedAt }: Journal): number {
  const record = readPrevious(machine, binary)
  const recorded = Date.parse(record?.installed.sha256 === to.sha256 ? record.at : '')
  return (recorded || Date.parse(updatedAt)) + ROUNDING_MS
}

/** Returns the backup of SQLite, or the newest etcd snapshot from before the given time. */
function backupBefore(
  machine: MachineFiles,
  { snapshots: folder, backup }: Journal,
  { kind }: Datastore,
  time: number,
): Backup | undefined {
  if (kind !== 'Etcd') return backup
  const newest = (machine.list(folder) ?? [])
    .map((name) => ({ path: `${folder}/${name}`, stat: machine.stat(`${folder}/${name}`) }))
    .flatMap(({ path, stat }) =>
      stat?.kind === 'file' && stat.modifiedAt < time ? [{ path, at: stat.modifiedAt }] : [],
    )
    .toSorted((a, b) => b.at - a.at)[0]
  return newest === undefined ? undefined : { path: newest.path, takenAt: formatTime(newest.at) }
}
