/** Chooses the backup that this server's restore names. */
import { isSameVersion } from '../../api/policy/release.ts'
import { formatTime } from '../../base/clock.ts'
import { type SavedBackup, savedBackups } from '../backup/backup-list.ts'
import type { Datastore } from '../find/find-datastore.ts'
import type { Backup, Journal } from '../journal/journal.ts'
import type { MachineFiles } from '../machine/host.ts'

/** An older snapshot may be from an attempt that was given up. */
const SAME_ROLLOUT_MS = 24 * 3_600_000

interface SnapshotFile {
  readonly path: string
  readonly at: number
}

export interface ChosenBackup extends Backup {
  /** An earlier snapshot, which is the right one if the rollout has lasted that long. */
  readonly alternative?: Backup | undefined
}

const backupOf = ({ path, at }: SnapshotFile): Backup => ({ path, takenAt: formatTime(at) })

/** Returns the backup of SQLite, or an etcd snapshot from before the given time. */
export function backupBefore(
  machine: MachineFiles,
  { snapshots: folder, backup, from, to, startedAt }: Journal,
  { kind }: Datastore,
  time: number,
): ChosenBackup | undefined {
  if (kind !== 'Etcd') return backup
  const files = snapshotsIn(machine, folder).filter(({ at }) => at < time)
  const saved = savedBackups(machine).filter(
    (entry) => entry.from === from.version && isSameVersion(entry.to, to.version),
  )
  const savedFor = (server: SavedBackup['before']): SnapshotFile | undefined =>
    files.find((file) => saved.some(({ path, before }) => path === file.path && before === server))
  // With split roles, the new API servers have written to etcd before this member's turn.
  const early = savedFor('OtherServer')
  const checked = [early, savedFor('ThisServer')].find(
    (file) => file !== undefined && Date.parse(startedAt) - file.at < SAME_ROLLOUT_MS,
  )
  const chosen = checked ?? files[0]
  if (chosen === undefined) return undefined
  const alternative = early === undefined || early === chosen ? undefined : backupOf(early)
  return { ...backupOf(chosen), alternative }
}

/** Newest first. etcd gives a snapshot its name only when it is complete. */
function snapshotsIn(machine: MachineFiles, folder: string): readonly SnapshotFile[] {
  return (machine.list(folder) ?? [])
    .filter((name) => !name.endsWith('.part'))
    .map((name) => ({ path: `${folder}/${name}`, stat: machine.stat(`${folder}/${name}`) }))
    .flatMap(({ path, stat }) => (stat?.kind === 'file' ? { path, at: stat.modifiedAt } : []))
    .toSorted((a, b) => b.at - a.at)
}
