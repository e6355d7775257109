/**
 * This machine's part of a restore, as a script. `drover rollback` knows the order of the machines,
 * but only the payload knows their paths, units and backups.
 */
import { shellQuote } from '../../base/shell.ts'
import type { Datastore } from '../find/find-datastore.ts'
import { type Journal, STATE_FOLDER } from '../journal/journal.ts'
import {
  rejoinServer,
  removeRejoinSettings,
  restartOldRelease,
  restoreServer,
  restoreSnapshot,
  stopServer,
} from './rollback-commands.ts'

export const RESTORE_SCRIPT = `${STATE_FOLDER}/restore.sh`

/** The arguments are released: a later `drover` prints them for the script of an earlier payload. */
export type ScriptStep = 'stop' | 'restore' | 'join' | 'joined' | 'restart'

/** @param version the script refuses another one, because it may be left from an earlier upgrade */
export const restoreScriptCall = (version: string, step: ScriptStep, argument?: string): string =>
  ['sh', RESTORE_SCRIPT, version, step, ...(argument === undefined ? [] : [argument])]
    .map(shellQuote)
    .join(' ')

/** @param backup the path of the snapshot or backup from before the upgrade */
export function restoreScript(
  journal: Journal,
  datastore: Datastore,
  backup: string | undefined,
): string {
  const { from, to } = journal
  const steps = Object.entries(stepsOf(journal, datastore, backup))
  const usage = `Usage: sh ${RESTORE_SCRIPT} ${from.version} ${steps.map(([name]) => name).join('|')}`
  const other = `This machine was upgraded from ${from.version} to ${to.version}. ${usage}`
  return [
    `# This machine's part of a restore. Written by Drover before it installed ${to.version}.`,
    '# "drover rollback" prints the steps in their order. So does rollback.txt on a server.',
    `[ "$1" = ${shellQuote(from.version)} ] || { echo ${shellQuote(other)} >&2; exit 2; }`,
    'case $2 in',
    ...steps.flatMap(([name, line]) => [`${name})`, `  ${line}`, '  ;;']),
    `*) echo ${shellQuote(usage)} >&2; exit 2 ;;`,
    'esac',
    '',
  ].join('\n')
}

function stepsOf(
  journal: Journal,
  datastore: Datastore,
  backup: string | undefined,
): Partial<Record<ScriptStep, string>> {
  const restart = restartOldRelease(journal)
  if (journal.role !== 'server') return { restart }
  const common = { stop: stopServer(journal), restart }
  const joining = {
    join: rejoinServer(journal, '"${3:?name the address of the restored server}"'),
    joined: removeRejoinSettings(journal),
  }
  switch (datastore.kind) {
    case 'Etcd':
      return { ...common, restore: restoreNamedSnapshot(journal, backup), ...joining }
    case 'EtcdElsewhere':
      return { ...common, ...joining }
    case 'SQLite':
      return {
        ...common,
        restore:
          backup === undefined
            ? `echo 'Drover has no backup of the database. See rollback.txt.' >&2; exit 1`
            : restoreServer(journal, datastore, backup),
      }
    default:
      return common
  }
}

/** Takes the name of a snapshot, and otherwise the last one from before the upgrade. */
function restoreNamedSnapshot(journal: Journal, backup: string | undefined): string {
  const named = `snapshot=${shellQuote(journal.snapshots)}/"\${3:?name a snapshot}"`
  const choose =
    backup === undefined
      ? named
      : `if [ -n "$3" ]; then ${named}; else snapshot=${shellQuote(backup)}; fi`
  return `${choose} && ls "$snapshot" && ${restoreSnapshot(journal, '"$snapshot"')}`
}
