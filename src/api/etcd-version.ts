/**
 * Which releases of RKE2 and K3s contain etcd 3.6, and which prepare for it. With etcd 3.6, members
 * that were removed from the cluster can reappear, and the cluster loses its quorum. Version 3.5.26
 * repairs the data, so every member must have run it first. Sources:
 * - https://etcd.io/blog/2025/zombie_members_upgrade/
 * - https://docs.rke2.io/release-notes/v1.33.X and https://docs.k3s.io/release-notes/v1.33.X, also
 *   of v1.32 and v1.34, list the etcd version of each release
 * - https://github.com/rancher/rke2/pull/10228: RKE2 v1.33.11 inherits etcd 3.6 from K3s
 */
import { compareVersions, type Distribution, parseVersion, type Version } from './version.ts'

/** RKE2 and K3s changed to each etcd version in releases with the same numbers. */
const FIRST_36 = release('v1.33.11', 1)

/** The first releases with etcd 3.5.26, by minor. */
const FIRST_3526_OF_132 = release('v1.32.11', 3)
const FIRST_3526_OF_133 = release('v1.33.7', 3)

function release(core: string, revision: number): Readonly<Record<Distribution, Version>> {
  return { rke2: mustParse(`${core}+rke2r${revision}`), k3s: mustParse(`${core}+k3s${revision}`) }
}

function mustParse(text: string): Version {
  const version = parseVersion(text)
  if (version === undefined) throw new Error(`invalid version: ${text}`)
  return version
}

/** Returns whether the version contains etcd 3.6 or later. */
export function includesEtcd36(version: Version): boolean {
  return compareVersions(version, FIRST_36[version.distribution]) >= 0
}

/**
 * Returns whether etcd 3.6 may follow: the version contains it already, or contains 3.5.26 or
 * later.
 */
export function isReadyForEtcd36(version: Version): boolean {
  const first = (version.minor === 32 ? FIRST_3526_OF_132 : FIRST_3526_OF_133)[version.distribution]
  return compareVersions(version, first) >= 0
}

/** The releases to upgrade to first, for messages. */
export function describeEtcd36Prerequisites(distribution: Distribution): string {
  return (
    `${FIRST_3526_OF_132[distribution].text} or a later v1.32 release, or to a release from ` +
    `${FIRST_3526_OF_133[distribution].text} through v1.33.10`
  )
}
