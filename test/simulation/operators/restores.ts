/** A printed restore names what exists on the machines, and stays true while the operator reads it. */
import type { OperatedCluster } from './cluster.ts'
import type { FinishedCommand } from './commands.ts'
import type { MachineLedger } from './ledger.ts'
import { minorNumber } from './versions.ts'

const READING_SECONDS = 60
const SCRIPT = '/var/lib/drover/restore.sh'

export function findWrongBackup(
  { snapshots }: MachineLedger,
  { reply }: FinishedCommand,
): string[] {
  const { restore, version = '' } = reply
  if (restore?.backup === undefined) return []
  const { backup, server } = restore
  const snapshot = snapshots.find((saved) => saved.name === backup && saved.server === server)
  if (snapshot === undefined) return [`${server} has no snapshot ${backup}`]
  if (snapshot.writtenBy !== version)
    return [`the restore of ${version} names ${backup}, which ${snapshot.writtenBy} wrote`]
  if (snapshot.dataMinor > minorNumber(version))
    return [`the restore of ${version} names ${backup}, which has data of v1.${snapshot.dataMinor}`]
  return []
}

/** The payload's script restores only the release that the payload replaced last. */
export function findMissingScripts(
  { changes }: MachineLedger,
  { reply }: FinishedCommand,
): string[] {
  const { restore, version } = reply
  const callers = (restore?.steps ?? [])
    .flatMap(({ commands }) => commands)
    .filter(({ command }) => command.startsWith(`sh ${SCRIPT} `))
    .flatMap(({ machines = [] }) => machines)
  const replacedOn = (name: string): string | undefined =>
    changes.findLast(
      (change) =>
        change.machine.name === name &&
        change.by === 'Payload' &&
        change.wasRunning !== change.version,
    )?.wasRunning
  return [...new Set(callers)]
    .filter((name) => replacedOn(name) !== version)
    .map((name) => `the restore calls ${SCRIPT} on ${name}, which has none for ${version}`)
}

/** Lets time pass if the command has printed a restore. */
export async function awaitLateBinaries(
  { ledger, wait }: OperatedCluster,
  { reply, message }: FinishedCommand,
): Promise<string[]> {
  if (reply.restore === undefined) return []
  // After --no-wait or a timeout, the steps are marked as not final, and running Jobs are named.
  const isAnnounced = (name: string): boolean =>
    reply.restore?.final === false && message.includes(name)
  const before = ledger.changes.length
  await wait(READING_SECONDS)
  await wait(300, () => ledger.busy.size === 0)
  return ledger.changes
    .slice(before)
    .filter(({ machine }) => !isAnnounced(machine.name))
    .map(({ machine, version }) => `${machine.name} got ${version} after the restore was printed`)
}
