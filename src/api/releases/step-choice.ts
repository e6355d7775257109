/** The rules for the release of a step, whether `drover upgrade` or a policy chooses it. */
import { isBlocked } from '../policy/release.ts'
import { type EtcdRisk, prepares, preparingReleases } from './etcd-version.ts'
import { concurrentPatch, firstRelease, goesBackInTime } from './known-releases.ts'
import { compareVersions, type Version } from './version.ts'

export const highestOf = (versions: readonly Version[], minor: number): Version | undefined =>
  versions
    .filter((version) => version.minor === minor)
    .toSorted(compareVersions)
    .at(-1)

/** The release of an earlier minor version that was published with this one. */
function contemporaryOf(release: Version, minor: number): Version {
  if (release.minor <= minor) return release
  const earlier = { ...release, minor: release.minor - 1 }
  return contemporaryOf(firstRelease(earlier, concurrentPatch(release).lowest), minor)
}

/** K3s refuses to continue from such a step, and RKE2 would apply older charts over newer ones. */
export const isFromLaterMonth = (step: Version, target: Version): boolean =>
  goesBackInTime(step, contemporaryOf(target, step.minor + 1))

/** The newest release of a minor version, or an earlier one that is as old as the target. */
export function notLaterThan(newest: Version, target: Version): Version {
  const contemporary = contemporaryOf(target, newest.minor)
  return newest.patch < contemporary.patch ? newest : contemporary
}

/** An interrupted upgrade may have left a server at the step or beyond it, in its minor version. */
export function installedInstead(step: Version, running: readonly Version[]): Version | undefined {
  const installed = highestOf(running, step.minor)
  return installed !== undefined && compareVersions(installed, step) >= 0 ? installed : undefined
}

/** The first release with the etcd that is needed. It requires no channel. */
export function preparingRelease(
  risk: EtcdRisk,
  from: Version,
  running: readonly Version[],
  blocked: readonly string[],
): Version | undefined {
  const [first] = preparingReleases(risk, from)
  if (first === undefined) return undefined
  const installed = running.filter((version) => prepares(risk, version))
  const lowest = highestOf(installed, first.minor) ?? first
  const later = blocked.map((_, index) => firstRelease(lowest, lowest.patch + index + 1))
  const isUsable = (version: Version): boolean =>
    prepares(risk, version) && !isBlocked({ block: blocked }, version.text)
  return [lowest, ...later].find(isUsable) ?? lowest
}
