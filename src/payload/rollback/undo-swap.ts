/** Ends an upgrade between the swap of the binary and the restart. */
import { findServiceOf } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import { type Journal, tryWriteJournal } from '../journal/journal.ts'
import { alignK3sLinks } from '../swap/k3s-links.ts'
import type { Run } from '../options.ts'
import { restoreOldRelease } from './rollback.ts'
import { runsInstalledBinary } from '../find/running-binary.ts'
import { removeRuntimeArchive } from '../images/runtime-archive.ts'
import { removeRollbackInstructions } from './manual-rollback.ts'

/**
 * Puts the old binary back while the old process still runs, so that the next reboot does not start
 * a release that nothing verifies.
 */
export async function undoSwap(host: Host, run: Run, journal: Journal): Promise<boolean> {
  const { say } = run
  const service = findServiceOf(host, journal.binary)
  if (
    journal.phase === 'roll-back' ||
    service === undefined ||
    (await runsInstalledBinary(host, service))
  )
    return false
  if (journal.from.sha256 === '') {
    say(
      'the upgrade was interrupted before the service was restarted, and cannot be undone because the previous binary is unknown; the next upgrade pod will continue it',
    )
    return true
  }
  const { restartAt: _, ...rest } = journal
  tryWriteJournal(host, run, { ...rest, phase: 'replace' })
  await restoreOldRelease(host, journal)
  await alignK3sLinks(host, run, journal)
  removeRollbackInstructions(host.machine)
  removeRuntimeArchive(host, journal.dataDir, say)
  say(
    `the upgrade was interrupted before the service was restarted; restored the previous binary (${journal.from.version})`,
  )
  return true
}
