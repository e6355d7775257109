/** The checks that `prepare` and `upgrade` share, and the work that they find to be left. */
import type { Version } from '../api/releases/version.ts'
import { checkArchitecture, checkTarget } from './prechecks/prechecks.ts'
import { checkBuildDate } from './prechecks/build-date.ts'
import { requireSupportedCgroups } from './prechecks/cgroup-v1.ts'
import type { Host } from './machine/host.ts'
import type { Run } from './options.ts'
import { Refusal } from './refusal.ts'
import type { Service } from './find/find-service.ts'
import type { PackagedRelease } from './find/release.ts'
import { discard, readPrevious, stagedBinaryOf } from './swap/replace.ts'
import { requireRestartable } from './prechecks/restartable.ts'
import { runsInstalledBinary } from './find/running-binary.ts'
import type { TargetService } from './find/target.ts'
import {
  checkPlanVersion,
  checkVersionChange,
  programName,
  printedVersion,
} from './prechecks/versions.ts'
import { checkWayBack, isRollback } from './prechecks/way-back.ts'

export interface WorkPlan {
  readonly to: string
  /** `to`, parsed. */
  readonly version: Version
  /** Undefined when the new file was already in place and no record says what was there before. */
  readonly from: { readonly version: string; readonly sha256: string } | undefined
  /** True when the new file is in place. */
  readonly inPlace: boolean
  /** True when the running program is not the new file. */
  readonly stale: boolean
  /** The version of that program; undefined when none runs, or the new file does. */
  readonly running: string | undefined
  /** That program is the bad release of a requested rollback. */
  readonly isRollback: boolean
}

type Target = Pick<TargetService, 'distribution' | 'role' | 'binary' | 'service'>

/** Changes nothing, except that it removes a staged binary that will not be installed. */
export async function planWork(
  host: Host,
  run: Run,
  release: PackagedRelease,
  target: Target,
): Promise<WorkPlan> {
  const staged = stagedBinaryOf(target.binary)
  try {
    const plan = await checkAndPlan(host, run, release, target)
    if (plan.inPlace) discard(host.machine, staged)
    return plan
  } catch (error) {
    discard(host.machine, staged)
    throw error
  }
}

async function checkAndPlan(
  host: Host,
  run: Run,
  release: PackagedRelease,
  target: Target,
): Promise<WorkPlan> {
  const { machine } = host
  const { binary } = target
  if (target.distribution !== release.distribution) {
    throw new Refusal(
      'WrongDistribution',
      `the machine runs ${target.distribution}, but the upgrade image contains ${release.distribution}`,
    )
  }
  checkArchitecture(host, target, release)
  const to = await printedVersion(host, 'image', release.path, programName(binary))
  if (to === undefined)
    throw new Refusal(
      'BadPayload',
      `cannot read the version of ${release.path} in the upgrade image`,
    )
  checkPlanVersion(run.options.planVersion, to)

  const planned = { to: to.text, version: to }
  const fileSum = machine.stat(binary) === undefined ? '' : await machine.sha256(binary)
  if (fileSum !== release.sha256) {
    const { from, restart } = await planSwap(host, run, release, target, to)
    return { ...planned, inPlace: false, ...restart, from: { version: from.text, sha256: fileSum } }
  }
  const restart = await planRestart(host, run, target, to)
  const record = readPrevious(machine, binary)
  const from = record?.installed.sha256 === release.sha256 ? record.previous : undefined
  return { ...planned, inPlace: true, ...restart, from }
}

type Restart = Pick<WorkPlan, 'stale' | 'running' | 'isRollback'>

/** The service is down, or it runs the new file. */
const NO_OLD_PROCESS: Restart = { stale: false, running: undefined, isRollback: false }

/** A version is undefined when there is no old file or process, or when it cannot be read. */
interface OldVersions {
  readonly onDisk?: Version | undefined
  readonly running: Version | undefined
}

/** The new file is not in place yet. */
async function planSwap(
  host: Host,
  run: Run,
  release: PackagedRelease,
  target: Target,
  to: Version,
): Promise<{ readonly from: Version; readonly restart: Restart }> {
  const { binary, service } = target
  const onDisk = await printedVersion(host, 'machine', binary, programName(binary))
  const running = service && (await runningVersion(host, service, binary))
  const from = onDisk ?? running
  if (from === undefined) {
    throw new Refusal(
      'Failed',
      `cannot read the version of ${binary} or of the running process, so the upgrade was refused because installing ${to.text} might be a downgrade`,
    )
  }
  const restart = await checkStep(host, run, target, { onDisk, running }, to)
  if (service !== undefined) {
    if (running !== undefined)
      await checkBuildDate(host, run, service, release, { from: running, to })
    await checkTarget(host, service, release, to, run.options)
  }
  return { from, restart }
}

/** The new file is in place, so at most the restart is left. */
async function planRestart(host: Host, run: Run, target: Target, to: Version): Promise<Restart> {
  const { binary, service } = target
  if (service === undefined || (await runsInstalledBinary(host, service))) return NO_OLD_PROCESS
  const running = await runningVersion(host, service, binary)
  const restart = await checkStep(host, run, target, { running }, to)
  await requireRestartable(host, service, to, run.options)
  return restart
}

/** Checks that the machine may go from its old versions to the new one, and describes that restart. */
async function checkStep(
  { machine }: Host,
  { options, say }: Run,
  { role, service }: Target,
  { onDisk, running }: OldVersions,
  to: Version,
): Promise<Restart> {
  for (const from of [onDisk, running])
    if (from !== undefined) checkVersionChange(from, to, role, options)
  if (service === undefined) return NO_OLD_PROCESS
  const current = running ?? onDisk
  if (current !== undefined) requireSupportedCgroups(machine, service, current, to, say)
  if (running !== undefined) await checkWayBack(machine, options, service, { from: running, to })
  return { stale: true, running: current?.text, isRollback: isRollback(options, running, to) }
}

const runningVersion = (
  host: Host,
  { main }: Service,
  binary: string,
): Promise<Version | undefined> =>
  printedVersion(host, 'machine', `/proc/${main.pid}/exe`, programName(binary))
