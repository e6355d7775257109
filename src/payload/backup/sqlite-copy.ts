/**
 * Copies an SQLite database while another process writes to it. Neither the machine nor Node.js 20
 * has SQLite, so this takes no lock and relies on the file format (sqlite.org/fileformat.html, 4).
 */
import type { MachineFiles } from '../machine/host.ts'

const WAL_HEADER_BYTES = 32

/**
 * Writes `to` and, if there is a write-ahead log, `to-wal`. Returns false when the copy may be
 * inconsistent and has to be repeated.
 *
 * A checkpoint may tear the copy of the database, but it only writes pages that are in the log, and
 * SQLite applies the whole log when it opens the copy. Pages leave the log only when the log is
 * restarted, which changes the salt in its header.
 */
export async function tryCopyDatabase(
  machine: MachineFiles,
  from: string,
  to: string,
): Promise<boolean> {
  machine.remove(to)
  machine.remove(`${to}-wal`)
  const header = walHeader(machine, from)
  await machine.copy(from, to)
  if (walHeader(machine, from) !== header) return false
  if (header === '') return await isUnchanged(machine, from, to)
  try {
    await machine.copy(`${from}-wal`, `${to}-wal`)
  } catch (error) {
    // The last connection removes the log when it closes.
    if (walHeader(machine, from) === header) throw error
    return false
  }
  return walHeader(machine, from) === header
}

/** Empty when there is no log, or it was truncated. */
function walHeader(machine: MachineFiles, database: string): string {
  return Buffer.from(machine.head(`${database}-wal`, WAL_HEADER_BYTES) ?? []).toString('hex')
}

/**
 * Without a log, two reads must agree, and no transaction may be half written between them. SQLite
 * sets the first byte of the rollback journal before it changes the database.
 */
async function isUnchanged(machine: MachineFiles, from: string, to: string): Promise<boolean> {
  const isCommitting = (machine.head(`${from}-journal`, 1)?.[0] ?? 0) !== 0
  return !isCommitting && (await machine.sha256(from)) === (await machine.sha256(to))
}
