/** Chooses the releases between the servers' version and the target. It performs no I/O. */
import { skippedEtcd } from '../../api/releases/etcd-version.ts'
import { lowerRevisions } from '../../api/releases/revisions.ts'
import { installedInstead, notLaterThan, preparingRelease } from '../../api/releases/step-choice.ts'
import { compareVersions, type Version } from '../../api/releases/version.ts'
import type { PathRelease } from '../../api/state/upgrade-path.ts'
import { isOnlyMemberEver, serverVersions } from '../../rollout/public/decisions.ts'
import { isTrustedEtcdMember } from '../../rollout/public/state.ts'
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

/** One release for each minor version: the newest that is not from a later month than the next. */
export function minorSteps({
  newest,
  target,
  isTargetNewest,
  running,
}: MinorReleases): PathRelease[] {
  const steps: PathRelease[] = []
  let next = { version: target, isNewest: isTargetNewest }
  for (const latest of newest.toReversed()) {
    const version = next.isNewest ? latest : notLaterThan(latest, next.version)
    const installed = installedInstead(version, running)
    steps.unshift(installed === undefined ? chosenRelease(version) : exactStep(installed))
    next = { version, isNewest: version === latest }
  }
  return steps
}

/** Adds the releases that etcd needs before a new minor version of its own. */
export function withEtcdSteps(
  steps: readonly PathRelease[],
  target: Version,
  { nodes, blocked }: ReleaseSource,
): readonly PathRelease[] {
  const members = nodes.filter(
    (node) => isTrustedEtcdMember(node) && !isOnlyMemberEver(node, nodes),
  )
  const [member] = serverVersions(members).toSorted(compareVersions)
  if (member === undefined) return steps
  const all: PathRelease[] = []
  for (const next of [...steps, exactStep(target)]) {
    const from = all.at(-1)?.version ?? member
    const risk = skippedEtcd(from, next.version)
    const needed = risk && preparingRelease(risk, from, serverVersions(nodes), blocked)
    if (needed !== undefined) all.push(exactStep(needed))
    all.push(next)
  }
  return all.slice(0, -1)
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
