/**
 * The standby is a second process of the payload that runs outside the pod and waits for the
 * payload's lock. If the payload ends without a verdict, the standby reaches one. A second pod
 * cannot be relied on for that: none starts while the new release keeps the API server down.
 *
 * The standby needs the image's files after the container ends. They remain with overlayfs, the
 * default of RKE2 and K3s, and otherwise until the container is deleted.
 */
import { messageOf } from '../../base/errors.ts'
import { awaitsVerdict, currentJournal } from '../journal/current-journal.ts'
import type { Host } from '../machine/host.ts'
import {
  type Journal,
  lockMachine,
  readJournal,
  STATE_FOLDER,
  tryWriteJournal,
} from '../journal/journal.ts'
import { alignK3sLinks } from '../swap/k3s-links.ts'
import type { PayloadOptions, Run } from '../options.ts'
import { settlePackages } from '../packages/sync.ts'
import { Refusal } from '../refusal.ts'
import { supervise } from '../supervise.ts'
import { installBootRollback, removeUnusedBootRollback } from './boot/boot-rollback.ts'
import { undoSwap } from './undo-swap.ts'

/** A standby creates this file when it has started, and the payload removes it. */
const READY = `${STATE_FOLDER}/standby.ready`
const LOG = `${STATE_FOLDER}/standby.log`
const START_MS = 30_000
const POLL_MS = 20
/** How long the payload may need besides its two verifications, mostly to copy files. */
const OTHER_STEPS_MS = 3_600_000

/** The longest time from the start of a standby to the payload's result. */
const lifetimeMs = ({ timeoutMs, maxWaitMs, rollbackTimeoutMs }: PayloadOptions): number =>
  2 * Math.max(timeoutMs, maxWaitMs, rollbackTimeoutMs) + OTHER_STEPS_MS

/**
 * Call this with the lock, before the binary is replaced. If no standby starts, the upgrade
 * continues without one, and the log says so.
 */
export async function startStandby(host: Host, run: Run, journal: Journal): Promise<void> {
  const { options, say, signal } = run
  if (!options.standby) return
  host.machine.remove(READY)
  try {
    const where = await (journal.supervisor === 'systemd'
      ? startPreferringUnit(host, run)
      : startAndWait(host, run, { systemd: false }))
    say(`standby started: ${where}`)
  } catch (error) {
    signal.throwIfAborted()
    say(
      `warning: cannot start the helper process that takes over the upgrade if this pod is killed; continuing without it: ${messageOf(error)}`,
    )
    return
  } finally {
    host.machine.remove(READY)
  }
  installBootRollback(host, run, journal, lifetimeMs(options))
}

/**
 * A unit runs in an SELinux domain of the machine, where Node.js may be denied executable memory. A
 * child process keeps the container's domain. If the unit was only slow, the lock lets one of the
 * two act.
 */
async function startPreferringUnit(host: Host, run: Run): Promise<string> {
  try {
    return await startAndWait(host, run, { systemd: true })
  } catch (error) {
    run.signal.throwIfAborted()
    run.say(`${messageOf(error)}; starting the standby without systemd`)
    return startAndWait(host, run, { systemd: false })
  }
}

async function startAndWait(
  host: Host,
  { options, signal }: Run,
  { systemd }: { readonly systemd: boolean },
): Promise<string> {
  const { machine, clock } = host
  const where = await host.startOutside(['standby', ...flagsOf(options)], { systemd, log: LOG })
  const deadline = clock.mono() + START_MS
  while (machine.stat(READY) === undefined) {
    if (clock.mono() >= deadline)
      throw new Error(`${where} did not start within ${START_MS / 1000} s`)
    await clock.sleep(POLL_MS, signal)
  }
  return where
}

function flagsOf({
  stableMs,
  timeoutMs,
  maxWaitMs,
  rollbackTimeoutMs,
  downMs,
  maxCrashes,
  rollback,
  quorumCheck,
  rpm,
}: PayloadOptions): readonly string[] {
  const times = {
    stable: stableMs,
    timeout: timeoutMs,
    'max-wait': maxWaitMs,
    'rollback-timeout': rollbackTimeoutMs,
    down: downMs,
  }
  return [
    ...Object.entries(times).map(([name, ms]) => `--${name}=${ms}ms`),
    `--max-crashes=${maxCrashes}`,
    ...(rollback ? [] : ['--no-rollback']),
    ...(quorumCheck ? [] : ['--no-quorum-check']),
    ...(rpm === 'sync' ? ['--rpm=sync'] : []),
  ]
}

/** `drover payload standby`. Its verdict is in the journal, where the next pod finds it. */
export async function standBy(host: Host, run: Run): Promise<void> {
  const { machine } = host
  machine.write(READY, '')
  const unlock = await lockMachine(
    ignoringLockErrors(host),
    'a background process that is finishing the upgrade of a terminated upgrade pod',
    lifetimeMs(run.options),
    {
      ...run,
      say: () => {},
    },
  )
  try {
    const journal = await currentJournal(machine)
    if (journal !== undefined && (await awaitsVerdict(machine, journal))) {
      run.say(
        `the upgrade pod exited before ${journal.to.version} was verified; this helper process is taking over the upgrade`,
      )
      await conclude(host, run, journal)
    } else run.say('nothing to do')
    await settlePackages(host, run, readJournal(machine))
  } finally {
    await removeUnusedBootRollback(host, run)
    unlock()
  }
}

/**
 * Each attempt to lock starts a program, which can fail under the same memory pressure that kills
 * the payload.
 */
function ignoringLockErrors(host: Host): Host {
  return {
    ...host,
    lock: (path, owner) =>
      host
        .lock(path, owner)
        .catch((error: unknown) => ({ owner: `unknown (${messageOf(error)})` })),
  }
}

async function conclude(host: Host, run: Run, journal: Journal): Promise<void> {
  // The Job may have been stopped on purpose, so the standby makes no restart that the payload had
  // not decided on.
  if (journal.restartAt === undefined && (await undoSwap(host, run, journal))) return
  await alignK3sLinks(host, run, journal)
  try {
    const verified = await supervise(host, run, journal)
    tryWriteJournal(host, run, { ...verified, phase: 'done' })
    run.say(`Upgraded: ${journal.to.version} is running`)
  } catch (error) {
    if (error instanceof Refusal && error.reason !== 'Failed')
      return recordVerdict(host, run, error)
    await undoSwap(host, run, (await currentJournal(host.machine)) ?? journal)
    throw error
  }
}

function recordVerdict(host: Host, run: Run, { reason, message, log = '' }: Refusal): void {
  if (log !== '') run.say(`from the service's log:\n${log}`)
  run.say(`${reason}: ${message}`)
  const journal = readJournal(host.machine)
  if (journal?.phase === 'failed')
    tryWriteJournal(host, run, { ...journal, standbyVerdict: { reason, message } })
}
