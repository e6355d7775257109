/** Takes a snapshot of a server's etcd, checks the file, and removes the payload's older ones. */
import { posix } from 'node:path'
import { messageOf } from '../../base/errors.ts'
import { etcdDatabase } from '../etcd/etcd-cluster-version.ts'
import type { Service } from '../find/find-service.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { missingSpace } from '../prechecks/free-space.ts'
import type { VersionChange } from '../rollback/one-way.ts'
import { recordBackup, type SavedBackup } from './backup-list.ts'
import { backupRefusal } from './backup-refusal.ts'
import { expiredBackups } from './retention.ts'
import {
  lastMessageIn,
  runSnapshotCommand,
  type SnapshotCommandResult,
  type SnapshotRequest,
  uploadsToS3,
} from './snapshot-command.ts'
import { isWholeSnapshot } from './snapshot-file.ts'

/** The server refuses a request while it saves a scheduled snapshot. */
const RETRY_MS = 20_000
const JOURNALCTL_MS = 10_000
const CANNOT = 'cannot take an etcd snapshot'

export interface TakenSnapshot {
  readonly name: string
  /** Set when the configuration asks for a copy in S3, and there is none. */
  readonly warning: string | undefined
}

type Attempt = SnapshotCommandResult &
  (
    | { readonly is: 'Saved'; readonly name: string }
    | { readonly is: 'Failed'; readonly problem: string }
  )

/** @throws Refusal `NoSpace`, `SnapshotFailed` */
export async function takeEtcdSnapshot(
  host: Host,
  run: Run,
  service: Service,
  change: VersionChange,
): Promise<TakenSnapshot> {
  const { options, say } = run
  checkSpace(host.machine, service)
  createDefaultFolder(host.machine, service)
  const first = await trySave(host, run, service, 'AsConfigured')
  const { name } = first.is === 'Saved' ? first : await saveLocally(host, run, service, first)
  const path = `${service.configuration.snapshots}/${name}`
  say(`etcd snapshot ${path} saved`)

  const isUploaded = first.is === 'Saved' && reportsUpload(first.output)
  // Without a Plan, an operator has asked for the snapshot.
  if (options.planHash !== '') {
    const before = options.backupOnly ? 'OtherServer' : 'ThisServer'
    const backups = recordBackup(host.machine, { path, ...change, before }, say)
    await removeExpired(host, run, service, backups, isUploaded ? 'AsConfigured' : 'LocalOnly')
  }
  if (isUploaded || !uploadsToS3(service)) return { name, warning: undefined }
  const cause = first.problem ?? "see the service's log"
  const warning = `the etcd snapshot is only on its server, because the upload to S3 failed: ${cause}`
  return { name, warning }
}

/** The command names an uploaded snapshot twice. Before April 2024, it made the upload itself. */
const reportsUpload = (output: string): boolean =>
  (output.match(/Snapshot \S+ saved/g) ?? []).length > 1 || output.includes('S3 upload complete')

/** The folder is often on etcd's own disk, which a snapshot must not fill. */
function checkSpace(machine: MachineFiles, { configuration }: Service): void {
  const { dataDir, snapshots } = configuration
  const bytes = machine.stat(etcdDatabase(dataDir))?.size ?? 0
  const existing = machine.stat(snapshots) === undefined ? `${dataDir}/server/db` : snapshots
  const problem = missingSpace(machine, existing, bytes)
  if (problem !== undefined) throw backupRefusal('NoSpace', `${CANNOT}: ${problem}`)
}

/** Older releases create it only if the command names no folder. Another may be a missing disk. */
function createDefaultFolder(machine: MachineFiles, { configuration }: Service): void {
  const { dataDir, snapshots } = configuration
  try {
    if (snapshots === posix.join(dataDir, 'server/db/snapshots')) machine.makeDirectory(snapshots)
  } catch (error) {
    throw backupRefusal('SnapshotFailed', `${CANNOT}: ${messageOf(error)}`)
  }
}

/** The server saves nothing if it cannot reach the bucket. */
async function saveLocally(
  host: Host,
  run: Run,
  service: Service,
  failed: SnapshotCommandResult,
): Promise<{ readonly name: string }> {
  run.say(`${CANNOT}, trying once more: ${failed.problem}`)
  await host.clock.sleep(RETRY_MS, run.signal)
  const attempt = await trySave(host, run, service, 'LocalOnly')
  if (attempt.is === 'Saved') return attempt
  const log = attempt.output.split('\n').slice(-5).join('\n')
  throw backupRefusal('SnapshotFailed', `${CANNOT}: ${attempt.problem}`, log)
}

/**
 * Only the file counts. The command exits with 0 if the server could not write it, and fails after
 * it was written if the upload takes too long (K3s, pkg/etcd/snapshot.go).
 */
async function trySave(
  host: Host,
  { options }: Run,
  service: Service,
  where: SnapshotRequest['where'],
): Promise<Attempt> {
  const { machine, clock } = host
  const folder = service.configuration.snapshots
  // The server appends the node's name and the time.
  const prefix = `drover-${options.planHash.slice(0, 8) || 'manual'}`
  const earlier = new Set(machine.list(folder))
  const startedAt = clock.wall()
  const result = await runSnapshotCommand(host, service, { action: 'save', names: [prefix], where })
  const name = machine
    .list(folder)
    ?.findLast(
      (file) => file.startsWith(`${prefix}-`) && !file.endsWith('.part') && !earlier.has(file),
    )
  if (name !== undefined && (await isWholeSnapshot(machine, `${folder}/${name}`)))
    return { ...result, is: 'Saved', name }
  const found =
    name === undefined
      ? `no new snapshot is in ${folder}`
      : `${folder}/${name} is not a whole, uncompressed snapshot`
  const problem = (result.problem ?? found) + (await serverError(host, service, startedAt))
  return { ...result, is: 'Failed', problem }
}

/** For most errors, the command prints only an ID that leads to this line. */
async function serverError(host: Host, { unit }: Service, since: number): Promise<string> {
  if (unit === undefined) return ''
  const { stdout } = await host.runOnMachine(
    [
      'journalctl',
      '--no-pager',
      '-o',
      'cat',
      `--since=@${Math.floor(since / 1000)}`,
      '-u',
      unit.name,
    ],
    JOURNALCTL_MS,
  )
  const line = /^.*(?:Failed to take etcd snapshot|etcd-snapshot error ID \d+):.*/m.exec(stdout)
  return line === null ? '' : ` (${lastMessageIn(line[0])})`
}

/** Unlike removing the file, the program's command also updates the cluster's list of snapshots. */
async function removeExpired(
  host: Host,
  { options, say }: Run,
  service: Service,
  backups: readonly SavedBackup[],
  where: SnapshotRequest['where'],
): Promise<void> {
  const names = expiredBackups(host, backups, options.keepBackups)
    .filter(({ path }) => posix.dirname(path) === service.configuration.snapshots)
    .map(({ path }) => posix.basename(path))
  if (names.length === 0) return
  const { problem } = await runSnapshotCommand(host, service, { action: 'delete', names, where })
  say(
    problem === undefined
      ? `removed older etcd snapshots: ${names.join(', ')}`
      : `warning: cannot remove older etcd snapshots: ${problem}`,
  )
}
