/**
 * Neither the payload nor its standby survives a boot, and no pod starts on a broken release. So
 * while an upgrade that can be undone has no result, the machine's init system has a script that
 * puts the old binary back before the service starts.
 */
import { posix } from 'node:path'
import { runsExactly } from '../../../api/releases/version.ts'
import { codeOf, messageOf } from '../../../base/errors.ts'
import { awaitsVerdict, currentJournal } from '../../journal/current-journal.ts'
import { type Journal, STATE_FOLDER, writeAtomically } from '../../journal/journal.ts'
import type { Host, MachineFiles } from '../../machine/host.ts'
import type { Run } from '../../options.ts'
import { asRefusal } from '../../swap/replace.ts'
import { syncUnpacked, unpackedFolder } from '../../swap/unpacked.ts'
import { datastoreOf } from '../datastore.ts'
import { mayNeedRestore } from '../one-way.ts'
import { bootScript } from './boot-script.ts'
import { INIT_SYSTEMS, type InitSystem } from './init-systems.ts'

const SCRIPT = `${STATE_FOLDER}/boot-rollback.sh`
/** Each boot empties /run. Unlike the boot ID, that also holds for a machine that is a container. */
const SAME_BOOT_FILE = '/run/drover-upgrade'

/** These are evidence against the machine, not only against this protection. */
const DISK_FAULTS: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT', 'EIO', 'EROFS'])

const filesOf = ({ link, file }: InitSystem): readonly string[] => [link, file, SCRIPT]

/**
 * Call this before the binary is replaced, and only beside a standby, which removes the files if
 * the pod cannot. If the machine does not allow them, the upgrade continues, and the log says so.
 * @param lifetimeMs how long the payload and its standby may need for a result
 * @throws Refusal `NoSpace`, `ReadOnly`, `Failed` when a disk fails before the swap
 */
export function installBootRollback(
  host: Host,
  run: Run,
  journal: Journal,
  lifetimeMs: number,
): void {
  const init = INIT_SYSTEMS[journal.supervisor]
  if (init === undefined) return
  // An earlier upgrade that was killed together with its standby may have left its script.
  if (!mayGoBack(host.machine, run, journal)) return removeBootRollback(host, run)
  const warn = (cause: string): void =>
    run.say(
      `warning: cannot install ${init.file}, so nothing rolls back if the machine reboots during this upgrade: ${cause}`,
    )
  const denied = host.machine.unwritable(posix.dirname(init.link))
  if (denied !== undefined) return warn(denied)
  try {
    writeFiles(host.machine, run, init, journal, host.clock.wall() + lifetimeMs)
  } catch (error) {
    // After the swap, nothing may keep the payload from its verdict.
    if (journal.phase === 'replace' && DISK_FAULTS.has(codeOf(error)))
      throw asRefusal(error, init.file)
    warn(messageOf(error))
  }
}

/** However far the new release has come by then. */
function mayGoBack(machine: MachineFiles, { options }: Run, journal: Journal): boolean {
  if (!options.rollback || journal.from.sha256 === '') return false
  // In a requested rollback, the previous binary is the bad one.
  if (options.rollbackFrom !== undefined && runsExactly(journal.from.version, options.rollbackFrom))
    return false
  const change = { from: journal.from.version, to: journal.to.version }
  return journal.role === 'agent' || !mayNeedRestore(change, datastoreOf(machine, journal))
}

/** The link comes last, so that a crash leaves nothing that starts half of the files. */
function writeFiles(
  machine: MachineFiles,
  { say }: Run,
  init: InitSystem,
  journal: Journal,
  expiresAt: number,
): void {
  machine.write(SAME_BOOT_FILE, '')
  // An earlier pod may have started the new release already.
  const unpacked = machine.list(unpackedFolder(journal.dataDir)) ?? []
  syncUnpacked(machine, journal.dataDir, say)
  const script = bootScript({
    journal,
    sameBootFile: SAME_BOOT_FILE,
    ownFiles: filesOf(init),
    unpacked,
    expiresAt,
  })
  writeAtomically(machine, SCRIPT, script)
  const text = init.textOf(journal, SCRIPT)
  // A pod that continues an upgrade must not leave the machine without the files for a moment.
  if (machine.text(init.link) === text) return
  machine.remove(init.link)
  machine.write(init.file, text)
  machine.setMode(init.file, init.mode)
  machine.sync(init.file)
  machine.sync(posix.dirname(init.file))
  machine.symlink(init.file, init.link)
  machine.sync(posix.dirname(init.link))
}

/** Call this with the result, before it is reported. Needs no disk space, and never throws. */
export function removeBootRollback({ machine }: Host, { say }: Run): void {
  const paths = Object.values(INIT_SYSTEMS).flatMap(({ link, file }) => [link, file])
  for (const path of [...paths, SCRIPT, SAME_BOOT_FILE]) {
    try {
      if (machine.stat(path) === undefined && machine.link(path) === undefined) continue
      machine.remove(path)
      machine.sync(posix.dirname(path))
    } catch (error) {
      say(`warning: cannot remove ${path}: ${messageOf(error)}`)
    }
  }
}

/** For a payload or standby that ends in any way. Never throws. */
export async function removeUnusedBootRollback(host: Host, run: Run): Promise<void> {
  const { machine } = host
  try {
    if ([SCRIPT, SAME_BOOT_FILE].every((path) => machine.stat(path) === undefined)) return
    const journal = await currentJournal(machine)
    if (journal === undefined || !(await awaitsVerdict(machine, journal)))
      removeBootRollback(host, run)
  } catch (error) {
    run.say(`warning: cannot tell whether ${SCRIPT} is still needed: ${messageOf(error)}`)
  }
}
