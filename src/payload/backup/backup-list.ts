/**
 * The list of the backups that the payload has saved on this machine. Retention removes only these,
 * so a file's name never decides whether it is Drover's.
 */
import * as z from 'zod'
import { requireStoredJson } from '../../api/state/stored-json.ts'
import { messageOf } from '../../base/errors.ts'
import { STATE_FOLDER, writeAtomically } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'
import type { Run } from '../options.ts'

const LIST = `${STATE_FOLDER}/backups.json`
/** Older entries are forgotten, and their files stay. */
const MAX_ENTRIES = 1000

const entry = z.looseObject({
  path: z.string(),
  /** The release that wrote the data, and the one that was about to be installed. */
  from: z.string(),
  to: z.string(),
  /** Whose upgrade it precedes. An etcd member also saves snapshots for servers without etcd. */
  before: z.enum(['ThisServer', 'OtherServer']),
})
const schema = z.object({ v: z.literal(1), backups: z.array(entry) })

export type SavedBackup = Readonly<z.infer<typeof entry>>

/** Those whose files still exist, oldest first. None if the list cannot be read. */
export function savedBackups(machine: MachineFiles, say?: Run['say']): readonly SavedBackup[] {
  try {
    const text = machine.text(LIST)
    if (text === undefined) return []
    const { backups } = requireStoredJson(text, schema)
    return backups.filter(({ path }) => machine.stat(path) !== undefined)
  } catch {
    say?.(`warning: cannot read ${LIST}, so the backups in it will never be removed`)
    return []
  }
}

/** Returns the new list. The backup is good even if the list cannot be written. */
export function recordBackup(
  machine: MachineFiles,
  backup: SavedBackup,
  say: Run['say'],
): readonly SavedBackup[] {
  const earlier = savedBackups(machine, say).filter(({ path }) => path !== backup.path)
  const backups = [...earlier, backup].slice(-MAX_ENTRIES)
  try {
    machine.makeDirectory(STATE_FOLDER)
    writeAtomically(machine, LIST, `${JSON.stringify({ v: 1, backups }, null, 2)}\n`)
  } catch (error) {
    say(
      `warning: cannot write ${LIST}, so ${backup.path} will never be removed: ${messageOf(error)}`,
    )
  }
  return backups
}
