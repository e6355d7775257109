/** Reads the version of a program and checks whether the step between two versions is allowed. */
import { posix } from 'node:path'
import {
  compareVersions,
  isKnownMismatch,
  minorsBetween,
  parseVersion,
  runsExactly,
  type Version,
} from '../../api/releases/version.ts'
import type { ServiceRole } from '../find/find-service.ts'
import type { Host } from '../machine/host.ts'
import { Refusal } from '../refusal.ts'
import { checkOwners } from './file-permissions.ts'

const VERSION_MS = 30_000

/**
 * Returns the version that the program prints; undefined when it fails or prints an unknown format.
 * @throws Refusal `WritableByOthers`
 */
export async function printedVersion(
  host: Host,
  where: 'machine' | 'image',
  path: string,
  program: string,
): Promise<Version | undefined> {
  // Checked again for each start: the process of /proc/<pid>/exe may have ended, and its ID may
  // belong to another user's process by now.
  if (where === 'machine') checkOwners(host.machine, path)
  const { code, stdout } = await host.runBinary(where, path, program, ['--version'], VERSION_MS)
  if (code !== 0) return undefined
  // The line begins with the name by which the program was called.
  const printed = /^.+ version (v\S+)/m.exec(stdout)?.[1]
  return printed === undefined ? undefined : parseVersion(printed)
}

export interface VersionChangeOptions {
  readonly allowDowngrade: boolean
  readonly rollbackFrom?: string | undefined
  readonly allowSkip: boolean
}

/**
 * Refuses lower versions and, on servers, skipped minor versions, unless the options allow them.
 * @throws Refusal `Downgrade`, `MinorSkipped`, `WrongDistribution`
 */
export function checkVersionChange(
  from: Version,
  to: Version,
  role: ServiceRole,
  { allowDowngrade, rollbackFrom, allowSkip }: VersionChangeOptions,
): void {
  if (from.distribution !== to.distribution)
    throw new Refusal(
      'WrongDistribution',
      `the machine runs ${from.text}, but the upgrade image contains ${to.text}`,
    )
  const isOlder = compareVersions(to, from) < 0
  if (isOlder && rollbackFrom !== undefined && !runsExactly(from.text, rollbackFrom))
    throw new Refusal(
      'Downgrade',
      `the rollback is for ${rollbackFrom}, but the machine has ${from.text}`,
    )
  if (isOlder && rollbackFrom === undefined && !allowDowngrade) {
    throw new Refusal(
      'Downgrade',
      `${to.text} is older than the installed ${from.text}; choose a later release`,
    )
  }
  const minors = minorsBetween(from, to)
  if (role === 'server' && minors > 1 && !allowSkip) {
    throw new Refusal(
      'MinorSkipped',
      `upgrading this server from ${from.text} to ${to.text} would skip ${minors === 2 ? 'a minor version' : `${minors - 1} minor versions`}; upgrade one minor version at a time`,
    )
  }
}

/**
 * Refuses an image that is pinned to another version than the Plan's. Plan versions that are not of
 * RKE2 or K3s are not checked.
 */
export function checkPlanVersion(planned: string | undefined, to: Version): void {
  if (planned === undefined || parseVersion(planned) === undefined) return
  if (isKnownMismatch(to.text, planned))
    throw new Refusal(
      'WrongVersion',
      `the Plan's version is ${planned}, but the upgrade image contains ${to.text}`,
    )
}

export const programName = (path: string): string => posix.basename(path)
