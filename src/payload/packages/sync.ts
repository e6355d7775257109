/**
 * `--rpm=sync`: makes the RPM database and the repository follow the binary. Both change only after
 * the new release is verified, so an automatic rollback needs no package manager. Each step derives
 * its work from the machine, and can be repeated.
 */
import { posix } from 'node:path'
import { messageOf } from '../../base/errors.ts'
import { shortenLine } from '../../base/log-excerpt.ts'
import { type Journal, lockMachine, STATE_FOLDER } from '../journal/journal.ts'
import type { Host } from '../machine/host.ts'
import { describePod } from '../machine/pod-info.ts'
import type { Run, Success } from '../options.ts'
import { missingSpace } from '../prechecks/free-space.ts'
import { Refusal } from '../refusal.ts'
import { INSTALL, installPackages, isRecorded, type WantedRelease } from './database.ts'
import { DOWNLOAD_FOLDER, downloadedFiles, obtainPackages, removeDownloads } from './download.ts'
import { outputOf, packageRefusal } from './programs.ts'
import { changeRepositories, planRepositories, REPOSITORY_FOLDER } from './repositories.ts'
import { recordingRewrites } from './rewritten-files.ts'
import { type InstalledBinary, requireNoIntegrityCheck, syncsPackages } from './supported.ts'

/** The whole warning may have 512 characters. */
const MAX_CAUSE = 240
const LOCK_MS = 600_000

type NewRelease = Omit<WantedRelease, 'binary'> & { readonly size: number }

/**
 * Downloads and checks the packages. Call this with the lock, before the binary is replaced.
 * @throws Refusal `PackageRefused`, `NoSpace`
 */
export async function preparePackages(
  host: Host,
  run: Run,
  installed: InstalledBinary,
  { version, sha256, size }: NewRelease,
): Promise<void> {
  const { machine } = host
  const { binary } = installed
  if (!(await syncsPackages(host, run.options, installed))) return removeDownloads(machine)
  await requireNoIntegrityCheck(host)
  const wanted = { version, sha256, binary }
  // The payload writes one copy of the binary, and rpm another.
  const problem =
    missingSpace(machine, posix.dirname(binary), 2 * size) ??
    missingSpace(machine, STATE_FOLDER, size)
  if (problem !== undefined) throw new Refusal('NoSpace', problem)
  await obtainPackages(host, run, wanted)
}

/** `preparePackages` for a payload that does not hold the lock. */
export async function downloadPackages(
  host: Host,
  run: Run,
  installed: InstalledBinary,
  release: NewRelease,
): Promise<void> {
  if (run.options.rpm !== 'sync') return
  const unlock = await lockMachine(host, describePod(host), LOCK_MS, run)
  try {
    await preparePackages(host, run, installed, release)
  } finally {
    unlock()
  }
}

/**
 * Call this with the lock, once the journal's new release is verified. Never throws: the node is
 * upgraded whatever happens here.
 */
export async function syncPackages(
  host: Host,
  run: Run,
  journal: Journal,
): Promise<Pick<Success, 'packageWarning'>> {
  const wanted = { ...journal.to, binary: journal.binary }
  try {
    if (await syncsPackages(host, run.options, journal)) await follow(host, run, wanted)
    removeDownloads(host.machine)
    return {}
  } catch (error) {
    const cause = shortenLine(messageOf(error), MAX_CAUSE)
    const packageWarning = `${wanted.version} runs, but its RPM packages are not in sync: ${cause}. ${remedy(host)}`
    run.say(`warning: ${packageWarning}`)
    return { packageWarning }
  }
}

/** For the standby, which does not know how far the payload came. */
export async function settlePackages(
  host: Host,
  run: Run,
  journal: Journal | undefined,
): Promise<void> {
  if (journal?.phase === 'failed') removeDownloads(host.machine)
  if (journal?.phase !== 'done' || run.options.rpm !== 'sync') return
  const sum = await host.machine.sha256(journal.binary)
  if (sum === journal.to.sha256) await syncPackages(host, run, journal)
}

async function follow(host: Host, run: Run, wanted: WantedRelease): Promise<void> {
  const { machine } = host
  const packages = (await isRecorded(host, wanted))
    ? undefined
    : await obtainPackages(host, run, wanted)
  // Before the database: if rpm fails, `dnf update` must not find the old minor version.
  await changeRepositories(machine, planRepositories(machine, wanted))
  if (packages !== undefined)
    await recordingRewrites(machine, packages.contents, () => installPackages(host, packages.files))
  // The download stays until the end, so it also shows that an earlier run was interrupted.
  if (downloadedFiles(machine).length === 0) return
  await outputOf(host, 'reload systemd', ['systemctl', 'daemon-reload'])
  if (!(await isRecorded(host, wanted)))
    throw packageRefusal(`after the installation, rpm -V does not accept ${wanted.binary}`)
  run.say(`installed the packages of ${wanted.version}`)
}

function remedy({ machine }: Host): string {
  if (downloadedFiles(machine).length === 0) return 'See docs/reference/hosts.md'
  return `Check the minor version in ${REPOSITORY_FOLDER}, then run: ${INSTALL.join(' ')} ${DOWNLOAD_FOLDER}/*.rpm`
}
