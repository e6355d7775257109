/** Chooses the releases between the servers' version and the target. It performs no I/O. */
import { isBlocked } from '../../../api/policy/release.ts'
import {
  type EtcdRisk,
  prepares,
  preparingReleases,
  skippedEtcd,
} from '../../../api/releases/etcd-version.ts'
import { concurrentPatch, firstRelease } from '../../../api/releases/known-releases.ts'
import { lowerRevisions } from '../../../api/releases/revisions.ts'
import { compareVersions, type Version } from '../../../api/releases/version.ts'
import type { PathRelease } from '../../../api/state/upgrade-path.ts'
import { isOnlyMemberEver, serverVersions } from '../../../rollout/public/decisions.ts'
import { isTrustedEtcdMember } from '../../../rollout/public/state.ts'
import type { ReleaseSource } from './release-source.ts'

/** A release whose revision Drover has chosen. */
export const chosenRelease = (version: Version): PathRelease => ({
  version,
  revision: lowerRevisions(version, []).length > 0 ? 'OrLower' : 'Exact',
})

export const exactStep = (version: Version): PathRelease => ({ version, revision: 'Exact' })

export interface MinorReleases {
  /** The newest release of each minor version in between, oldest first. */
  readonly newest: readonly Version[]
  readonly target: Version
  readonly isTargetNewest: boolean
  /** What the servers run. */
  readonly running: readonly Version[]
}

/**
 * One release for each minor version: the newest that is not from a later month than the next. K3s
 * refuses to continue from a later one, and RKE2 would apply older charts over newer ones.
 */
export function minorSteps({
  newest,
  target,
  isTargetNewest,
  running,
}: MinorReleases): PathRelease[] {
  const steps: PathRelease[] = []
  let next = { version: target, isNewest: isTargetNewest }
  for (const latest of newest.toReversed()) {
    const patch = concurrentPatch(next.version).lowest
    const isNewest = next.isNewest || latest.patch < patch
    const version = isNewest ? latest : firstRelease(latest, patch)
    // An interrupted upgrade may have left a server on this minor version.
    const installed = highestOf(running, version.minor)
    const isInstalled = installed !== undefined && compareVersions(installed, version) >= 0
    steps.unshift(isInstalled ? exactStep(installed) : chosenRelease(version))
    next = { version, isNewest }
  }
  return steps
}

export const highestOf = (versions: readonly Version[], minor: number): Version | undefined =>
  versions
    .filter((version) => version.minor === minor)
    .toSorted(compareVersions)
    .at(-1)

/**
 * Adds the releases that etcd needs before a new minor version of its own. Each is the first that
 * will do, which needs no channel.
 */
export function withEtcdSteps(
  steps: readonly PathRelease[],
  target: Version,
  source: ReleaseSource,
): readonly PathRelease[] {
  const { nodes } = source
  const members = nodes.filter(
    (node) => isTrustedEtcdMember(node) && !isOnlyMemberEver(node, nodes),
  )
  const [member] = serverVersions(members).toSorted(compareVersions)
  if (member === undefined) return steps
  const all: PathRelease[] = []
  for (const next of [...steps, exactStep(target)]) {
    const from = all.at(-1)?.version ?? member
    const risk = skippedEtcd(from, next.version)
    const needed = risk && preparingRelease(risk, from, source)
    if (needed !== undefined) all.push(exactStep(needed))
    all.push(next)
  }
  return all.slice(0, -1)
}

function preparingRelease(
  risk: EtcdRisk,
  from: Version,
  { nodes, blocked }: ReleaseSource,
): Version | undefined {
  const [first] = preparingReleases(risk, from)
  if (first === undefined) return undefined
  const installed = serverVersions(nodes).filter((version) => prepares(risk, version))
  const lowest = highestOf(installed, first.minor) ?? first
  const later = blocked.map((_, index) => firstRelease(lowest, lowest.patch + index + 1))
  const isUsable = (version: Version): boolean =>
    prepares(risk, version) && !isBlocked({ block: blocked }, version.text)
  return [lowest, ...later].find(isUsable) ?? lowest
}

/** Of several steps in one minor version, the last is enough. */
export const onePerMinor = (steps: readonly PathRelease[]): PathRelease[] =>
  steps.filter(({ version }, index) => steps[index + 1]?.version.minor !== version.minor)

/** Brings agents that are minor versions behind to the servers' before those continue. */
export const withCatchUp = (
  steps: readonly PathRelease[],
  servers: Version,
): readonly PathRelease[] =>
  steps[0]?.version.minor === servers.minor ? steps : [exactStep(servers), ...steps]
