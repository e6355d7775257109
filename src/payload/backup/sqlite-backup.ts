/** Backs up a server's SQLite database, for which RKE2 and K3s have no command. */
import { formatTime } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import type { Backup } from '../journal/journal.ts'
import type { Run } from '../options.ts'
import { missingSpace } from '../prechecks/free-space.ts'
import type { VersionChange } from '../rollback/one-way.ts'
import { discard } from '../swap/replace.ts'
import { recordBackup } from './backup-list.ts'
import { backupRefusal } from './backup-refusal.ts'
import { expiredBackups } from './retention.ts'
import { tryCopyDatabase } from './sqlite-copy.ts'

const BACKUP_MS = 120_000
const RETRY_MS = 250
const PARTIAL = '.drover-next'
const PREPARED = 'drover-prepared.db'
const OWN_NAME = /^drover-v.+-(\d+)\.db$/

interface Database {
  readonly file: string
  readonly dataDir: string
}

const folderOf = (dataDir: string): string => `${dataDir}/server/db/drover-backups`

/** The next copy replaces that of `prepare`, so only the difference is new. */
export function pendingSqliteCopy(
  machine: MachineFiles,
  { file, dataDir }: Database,
): { readonly folder: string; readonly bytes: number } {
  const folder = folderOf(dataDir)
  const bytes = databaseBytes(machine, file) - databaseBytes(machine, `${folder}/${PREPARED}`)
  return { folder, bytes: Math.max(0, bytes) }
}

const databaseBytes = (machine: MachineFiles, file: string): number =>
  (machine.stat(file)?.size ?? 0) + (machine.stat(`${file}-wal`)?.size ?? 0)

/**
 * @param releaseBytes the size of the new binary, which usually goes to the same disk
 * @throws Refusal `NoSpace`
 */
function checkBackupSpace(
  machine: MachineFiles,
  { file, dataDir }: Database,
  releaseBytes: number,
): void {
  const existing = [folderOf(dataDir), `${dataDir}/server/db`].find(
    (folder) => machine.stat(folder) !== undefined,
  )
  const bytes = databaseBytes(machine, file) + releaseBytes
  const problem = missingSpace(machine, existing ?? dataDir, bytes)
  if (problem !== undefined) throw backupRefusal('NoSpace', `cannot back up ${file}: ${problem}`)
}

/**
 * The backup before the cordon, where a failure costs nothing. `backUpSqlite` replaces it, so that
 * the writes during the drain are not lost, and only one copy needs space.
 * @throws Refusal `NoSpace`, `SnapshotFailed`
 */
export async function backUpSqliteEarly(
  host: Host,
  run: Run,
  database: Database,
  releaseBytes: number,
): Promise<void> {
  await saveCopy(host, run, database, releaseBytes, () => PREPARED)
}

/**
 * Never overwrites the backup of an earlier attempt.
 * @throws Refusal `NoSpace`, `SnapshotFailed`
 */
export async function backUpSqlite(
  host: Host,
  run: Run,
  database: Database,
  change: VersionChange,
  releaseBytes: number,
): Promise<Backup> {
  const { machine } = host
  const folder = folderOf(database.dataDir)
  const earlier = (machine.list(folder) ?? []).map((name) => Number(OWN_NAME.exec(name)?.[1] ?? 0))
  const secondsOf = (now: number): number =>
    Math.max(Math.floor(now / 1000), ...earlier.map((seconds) => seconds + 1))
  const { name, at } = await saveCopy(
    host,
    run,
    database,
    releaseBytes,
    (now) => `drover-${change.from}-${secondsOf(now)}.db`,
  )
  const path = `${folder}/${name}`
  const backups = recordBackup(machine, { path, ...change, before: 'ThisServer' }, run.say)
  for (const expired of expiredBackups(host, backups, run.options.keepBackups))
    if (expired.path.startsWith(`${folder}/`)) discardDatabase(machine, expired.path)
  return { path, takenAt: formatTime(at) }
}

/** @param nameAt returns the name for a copy that was complete at this time */
async function saveCopy(
  host: Host,
  { say, signal }: Run,
  database: Database,
  releaseBytes: number,
  nameAt: (now: number) => string,
): Promise<{ readonly name: string; readonly at: number }> {
  const { machine } = host
  const folder = folderOf(database.dataDir)
  const partial = `${folder}/${PARTIAL}`
  discardDatabase(machine, partial)
  discardDatabase(machine, `${folder}/${PREPARED}`)
  checkBackupSpace(machine, database, releaseBytes)
  try {
    machine.makeDirectory(folder)
    await copyConsistently(host, database.file, partial, signal)
    const at = host.clock.wall()
    const name = nameAt(at)
    const path = `${folder}/${name}`
    // The database gets its name last, so that it never exists without its log.
    machine.remove(`${path}-wal`)
    for (const suffix of ['-wal', '']) {
      if (machine.stat(partial + suffix) === undefined) continue
      machine.sync(partial + suffix)
      machine.rename(partial + suffix, path + suffix)
      machine.sync(folder)
    }
    machine.sync(`${database.dataDir}/server/db`)
    say(`SQLite backup ${path} saved`)
    return { name, at }
  } catch (error) {
    discardDatabase(machine, partial)
    signal.throwIfAborted()
    throw backupRefusal('SnapshotFailed', `cannot back up ${database.file}: ${messageOf(error)}`)
  }
}

async function copyConsistently(
  { machine, clock }: Host,
  from: string,
  to: string,
  signal: AbortSignal,
): Promise<void> {
  const deadline = clock.mono() + BACKUP_MS
  while (!(await tryCopyDatabase(machine, from, to))) {
    if (clock.mono() >= deadline)
      throw new Error(`it changed too quickly to be copied within ${BACKUP_MS / 1000} s`)
    await clock.sleep(RETRY_MS, signal)
  }
}

function discardDatabase(machine: MachineFiles, path: string): void {
  discard(machine, path)
  if (machine.stat(path) === undefined) discard(machine, `${path}-wal`)
}
