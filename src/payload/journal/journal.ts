/**
 * The payload's state on the machine. It is kept outside etcd, so that a restored etcd snapshot
 * does not lose which releases failed here and were rolled back. The journal is one file that is
 * always replaced as a whole.
 */
import { posix } from 'node:path'
import * as z from 'zod'
import { requireStoredJson } from '../../api/state/stored-json.ts'
import { formatTime } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import { datastoreSchema } from '../find/find-datastore.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import type { Run } from '../options.ts'
import { type Reason, Refusal } from '../refusal.ts'
import { FIRST_STATIC_PODS } from '../find/static-pods.ts'

export const STATE_FOLDER = '/var/lib/drover'
export const JOURNAL = `${STATE_FOLDER}/journal.json`
export const LOCK = `${STATE_FOLDER}/lock`
/** How many failed attempts the journal keeps. */
const MAX_TRIED = 20

const release = z.object({ version: z.string(), sha256: z.string() })
export const baselineSchema = z.object({
  pods: z.array(z.string()),
  unitActive: z.boolean(),
  nodeReady: z.boolean().optional(),
})
const backup = z.object({ path: z.string(), takenAt: z.string() })

export type Backup = Readonly<z.infer<typeof backup>>

const schema = z.object({
  v: z.literal(1),
  /** The attempt that the current or last pod was for; see pod-info.ts. */
  attempt: z.object({ key: z.string(), count: z.number() }),
  planHash: z.string(),
  /** In `restart` and `done` the new binary is in place. */
  phase: z.enum(['replace', 'restart', 'done', 'roll-back', 'failed']),
  distribution: z.enum(['rke2', 'k3s']),
  role: z.enum(['server', 'agent']),
  supervisor: z.enum(['systemd', 'openrc', 'other', 'none']),
  unit: z.string().optional(),
  openRcService: z.string().optional(),
  binary: z.string(),
  dataDir: z.string(),
  externalDatastore: z.boolean(),
  /** The datastore before the upgrade. Earlier payloads do not record it; see `datastoreOf`. */
  storage: datastoreSchema.optional(),
  /** The copy of the SQLite database from before the swap. */
  backup: backup.optional(),
  snapshots: z.string(),
  /** See `Configuration` in service-config.ts. */
  restoreFlags: z.array(z.string()).optional(),
  configFile: z.string().optional(),
  supervisorPort: z.number().optional(),
  from: release,
  to: release,
  /** When the restart was requested. The new program may have been running since. */
  restartAt: z.string().optional(),
  /** The machine has booted during this attempt, and put the old binary back; see boot-script.ts. */
  restoredAtBoot: z.boolean().optional(),
  /** State of the datastore before the upgrade; see datastore.ts. */
  datastore: z.string().optional(),
  /** K3s: etcd's cluster version before a one-way step, such as `v3.6`. */
  etcdVersion: z.string().optional(),
  /** The server's static pods before the upgrade, which have to run again after it. */
  staticPods: z.array(z.enum(FIRST_STATIC_PODS)).optional(),
  /** What was healthy before the upgrade; see baseline.ts. Earlier payloads do not record it. */
  baseline: baselineSchema.optional(),
  /** What was healthy before an earlier release failed and was left in place. */
  inheritedBaseline: baselineSchema.optional(),
  /** Image tarballs that the payload placed, for this release and earlier ones. */
  images: z.array(z.string()),
  /** Why the upgrade failed. */
  why: z.string().optional(),
  /** The lines of the service's log that explain `why`. */
  log: z.string().optional(),
  /**
   * Set when the payload cannot roll back: commands to do so by hand. Kept here because an
   * unreachable node's logs cannot be read.
   */
  wayBack: z.string().optional(),
  /** The failure that the standby found. The attempt's next pod reports it. */
  standbyVerdict: z.object({ reason: z.string(), message: z.string() }).optional(),
  startedAt: z.string(),
  updatedAt: z.string(),
  /** Failed attempts on this machine, by the release's checksum. */
  tried: z.array(
    z.object({
      sha256: z.string(),
      key: z.string(),
      count: z.number(),
      reason: z.string(),
      why: z.string(),
    }),
  ),
})

export type Journal = Readonly<z.infer<typeof schema>>

export const readJournal = (machine: MachineFiles): Journal | undefined =>
  readStateFile(machine, JOURNAL, schema)

/**
 * Returns undefined when there is no such file.
 * @throws Refusal `Failed` when it cannot be read, because its content must not be guessed
 */
export function readStateFile<T>(
  machine: MachineFiles,
  path: string,
  format: z.ZodType<T>,
): T | undefined {
  const text = machine.text(path)
  if (text === undefined) return undefined
  try {
    return requireStoredJson(text, format)
  } catch (error) {
    throw new Refusal(
      'Failed',
      `cannot read ${path} on the machine (${String(error).slice(0, 200)}); inspect the file, then remove it`,
    )
  }
}

/** boot-script.ts relies on the phase having a line of its own. */
export function writeJournal(machine: MachineFiles, journal: Journal): void {
  machine.makeDirectory(STATE_FOLDER)
  writeAtomically(machine, JOURNAL, `${JSON.stringify(journal, null, 2)}\n`)
}

/**
 * For steps that must not fail with the journal: a full disk may be the very reason why the new
 * release does not start.
 */
export function tryWriteJournal({ machine, clock }: Host, { say }: Run, journal: Journal): void {
  try {
    writeJournal(machine, { ...journal, updatedAt: formatTime(clock.wall()) })
  } catch (error) {
    say(`warning: cannot write ${JOURNAL}: ${messageOf(error)}`)
  }
}

export function recordFailure(host: Host, run: Run, journal: Journal, reason: Reason): void {
  tryWriteJournal(host, run, { ...withTried(journal, reason, journal.why ?? ''), phase: 'failed' })
}

export const failedWithoutRollback = ({ phase, tried }: Journal): boolean =>
  phase === 'failed' && ['DatastoreTouched', 'NotProven'].includes(tried.at(-1)?.reason ?? '')

export function withTried(journal: Journal, reason: Reason, why: string): Journal {
  const entry = { sha256: journal.to.sha256, ...journal.attempt, reason, why: why.slice(0, 500) }
  return { ...journal, tried: [...journal.tried, entry].slice(-MAX_TRIED) }
}

/** Writes a temporary file, syncs it and renames it: a crash leaves the old text or the new one. */
export function writeAtomically(machine: MachineFiles, path: string, text: string): void {
  const next = `${path}.next`
  try {
    machine.write(next, text)
    machine.rename(next, path)
  } catch (error) {
    try {
      machine.remove(next)
    } catch {
      // The next write replaces it.
    }
    throw error
  }
  machine.sync(posix.dirname(path))
}

export const LOCK_WAIT_MS = 600_000
const LOCK_POLL_MS = 1000
const LOCK_LOG_MS = 60_000

/**
 * Allows one payload at a time on a machine, because a Job may start a pod while the previous one
 * is still ending.
 * @param owner names this payload to those that have to wait for it
 * @returns the function that releases the lock
 * @throws Refusal `Busy` when the other payload does not finish in time
 */
export async function lockMachine(
  host: Host,
  owner: string,
  timeoutMs: number,
  { say, signal }: Pick<Run, 'say' | 'signal'>,
  path: string = LOCK,
): Promise<() => void> {
  const { clock } = host
  const deadline = clock.mono() + timeoutMs
  for (let nextLogAt = clock.mono(); ; ) {
    const lock = await host.lock(path, owner)
    if ('release' in lock) return lock.release
    const busy = `another upgrade is in progress on this machine: ${lock.owner || 'it has just started'}`
    if (clock.mono() >= deadline)
      throw new Refusal(
        'Busy',
        `${busy}; gave up waiting for that upgrade after ${timeoutMs / 60_000} minutes`,
      )
    if (clock.mono() >= nextLogAt) {
      say(`waiting because ${busy}`)
      nextLogAt += LOCK_LOG_MS
    }
    await clock.sleep(LOCK_POLL_MS, signal)
  }
}
