/** The checks that `prepare` and `upgrade` share, and the work that they find to be left. */
import type { Version } from '../api/releases/version.ts'
import { checkArchitecture, checkTarget } from './prechecks/prechecks.ts'
import { checkBuildDate } from './prechecks/build-date.ts'
import { requireSupportedCgroups } from './prechecks/cgroup-v1.ts'
import type { Host } from './machine/host.ts'
import type { Run } from './options.ts'
import { Refusal } from './refusal.ts'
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
  { options, say }: Run,
  release: PackagedRelease,
  target: Target,
): Promise<WorkPlan> {
  const { machine } = host
  const { binary, role, service } = target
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
  checkPlanVersion(options.planVersion, to)
  const fileSum = machine.stat(binary) === undefined ? '' : await machine.sha256(binary)
  const inPlace = fileSum === release.sha256
  const stale = service !== undefined && (!inPlace || !(await runsInstalledBinary(host, service)))
  const onDisk = inPlace
    ? undefined
    : await printedVersion(host, 'machine', binary, programName(binary))
  const running = stale
    ? await printedVersion(host, 'machine', `/proc/${service.main.pid}/exe`, programName(binary))
    : undefined
  for (const from of [onDisk, running])
    if (from !== undefined) checkVersionChange(from, to, role, options)
  const current = running ?? onDisk
  if (service !== undefined && current !== undefined)
    requireSupportedCgroups(machine, service, current, to, say)
  if (service !== undefined && running !== undefined)
    await checkWayBack(machine, options, service, { from: running, to })
  const found = {
    to: to.text,
    version: to,
    inPlace,
    stale,
    running: stale ? current?.text : undefined,
    isRollback: isRollback(options, running, to),
  }
  if (inPlace) {
    if (stale) await requireRestartable(host, service, to, options)
    const record = readPrevious(machine, binary)
    const from = record?.installed.sha256 === release.sha256 ? record.previous : undefined
    return { ...found, from }
  }
  const from = onDisk ?? running
  if (from === undefined) {
    throw new Refusal(
      'Failed',
      `cannot read the version of ${binary} or of the running process, so the upgrade was refused because installing ${to.text} might be a downgrade`,
    )
  }
  if (service !== undefined && running !== undefined)
    await checkBuildDate(host, { options, say }, service, release, { from: running, to })
  if (service !== undefined) await checkTarget(host, service, release, to, options)
  return { ...found, from: { version: from.text, sha256: fileSum } }
}
