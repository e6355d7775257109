/**
 * Tries the file operations of an upgrade on small files, so that a machine on which one of them
 * does not work is refused before the cordon.
 */
import { posix } from 'node:path'
import { codeOf, messageOf } from '../../base/errors.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import { lockMachine, STATE_FOLDER, writeAtomically } from '../journal/journal.ts'
import type { Run } from '../options.ts'
import { describePod } from '../machine/pod-info.ts'
import { type Reason, Refusal } from '../refusal.ts'
import { discard, temporaryPath } from '../swap/replace.ts'

type ReasonsByCode = Readonly<Record<string, Reason>>

/** Not the real lock file, which cannot be removed safely. */
const TRIAL_LOCK = `${STATE_FOLDER}/trial.lock`
const TRIAL_JOURNAL = `${STATE_FOLDER}/trial`
const LOCK_MS = 600_000
const CONTENT = 'A test file of Drover. It can be removed.\n'
/** These would stop any other way to replace the binary too, so they are not `CannotReplace`. */
const DISK_FAULTS: ReasonsByCode = { ENOSPC: 'NoSpace', EDQUOT: 'NoSpace', EIO: 'Failed' }
const WRITE_DENIED: ReasonsByCode = { EROFS: 'ReadOnly', EPERM: 'ReadOnly', EACCES: 'ReadOnly' }

/** @throws Refusal `CannotReplace`, `ReadOnly`, `NoSpace`, `Busy`, `Failed` */
export async function tryReplacement(host: Host, run: Run, binary: string): Promise<void> {
  const { machine } = host
  const hadStateFolder = machine.stat(STATE_FOLDER) !== undefined
  let unlock: (() => void) | undefined
  try {
    unlock = await attempt(`lock a file in ${STATE_FOLDER}`, () =>
      lockMachine(host, describePod(host), LOCK_MS, run, TRIAL_LOCK),
    )
    await attempt(`write a file in ${STATE_FOLDER}`, () => {
      machine.makeDirectory(STATE_FOLDER)
      writeAtomically(machine, TRIAL_JOURNAL, CONTENT)
    })
    await trySwap(machine, binary)
  } catch (error) {
    run.signal.throwIfAborted()
    throw error
  } finally {
    for (const path of [TRIAL_JOURNAL, TRIAL_LOCK]) discard(machine, path)
    if (!hadStateFolder) machine.removeIfEmpty(STATE_FOLDER)
    unlock?.()
  }
}

/** The steps of `replaceBinary`, with a second name of the binary in its place. */
async function trySwap(machine: MachineFiles, binary: string): Promise<void> {
  const folder = posix.dirname(binary)
  const [file, link] = [temporaryPath(binary, 'trial'), temporaryPath(binary, 'trial-link')]
  const cleanUp = (): void => [file, link].forEach((path) => discard(machine, path))
  cleanUp()
  try {
    await attempt(`create a file in ${folder}`, () => machine.write(file, CONTENT), WRITE_DENIED)
    await attempt(`copy the attributes of ${binary}`, () => machine.keepAttributes(binary, file))
    await attempt(`create a hard link in ${folder}`, () => {
      machine.hardLink(file, link)
      machine.remove(link)
    })
    // Hard links work here, so EPERM now means that the binary is immutable; see link(2).
    await attempt(`link to ${binary}`, () => machine.hardLink(binary, link), WRITE_DENIED)
    await attempt(`rename a file in ${folder}`, () => machine.rename(file, link))
    await attempt(`sync ${folder}`, () => machine.sync(folder))
  } finally {
    cleanUp()
  }
}

async function attempt<T>(
  what: string,
  operation: () => T | Promise<T>,
  reasons: ReasonsByCode = {},
): Promise<T> {
  try {
    return await operation()
  } catch (error) {
    if (error instanceof Refusal) throw error
    const code = codeOf(error)
    throw new Refusal(
      DISK_FAULTS[code] ?? reasons[code] ?? 'CannotReplace',
      `cannot ${what}: ${messageOf(error)}; nothing was changed`,
    )
  }
}
