/** Chooses the releases between the servers' version and the target. It performs no I/O. */
import { preparingReleases, skippedEtcd } from '../../api/etcd-version.ts'
import { concurrentPatch } from '../../api/known-releases.ts'
import { lowerRevisions } from '../../api/revisions.ts'
import type { PathRelease, PathStep } from '../../api/upgrade-path.ts'
import { compareVersions, releaseWith, type Version } from '../../api/version.ts'
import { isOnlyMemberEver } from '../../rollout/guards/versions.ts'
import { serverVersions } from '../../rollout/plans/revision-facts.ts'
import type { NodeView } from '../../rollout/reconcile/cluster-state.ts'
import { isTrustedEtcdMember } from '../../rollout/reconcile/node.ts'

/** A release whose revision Drover has chosen. */
export const chosenRelease = (version: Version): PathRelease => ({
  version,
  revision: lowerRevisions(version, []).length > 0 ? 'OrLower' : 'Exact',
})

export const exactStep = (version: Version): PathStep => ({
  version,
  revision: 'Exact',
  nodes: 'All',
})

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
export function minorSteps({ newest, target, isTargetNewest, running }: MinorReleases): PathStep[] {
  const steps: PathStep[] = []
  let next = { version: target, isNewest: isTargetNewest }
  for (const latest of newest.toReversed()) {
    const patch = concurrentPatch(next.version).lowest
    const isNewest = next.isNewest || latest.patch < patch
    const version = isNewest ? latest : releaseWith(latest, { patch, revision: 1 })
    // An interrupted upgrade may have left a server on this minor version.
    const installed = highestOf(running, version.minor)
    const isInstalled = installed !== undefined && compareVersions(installed, version) >= 0
    steps.unshift(isInstalled ? exactStep(installed) : { ...chosenRelease(version), nodes: 'All' })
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
  steps: readonly PathStep[],
  target: Version,
  nodes: readonly NodeView[],
): readonly PathStep[] {
  const members = nodes.filter(
    (node) => isTrustedEtcdMember(node) && !isOnlyMemberEver(node, nodes),
  )
  const [member] = serverVersions(members).toSorted(compareVersions)
  if (member === undefined) return steps
  const running = serverVersions(nodes)
  const all: PathStep[] = []
  for (const next of [...steps, exactStep(target)]) {
    const from = all.at(-1)?.version ?? member
    const risk = skippedEtcd(from, next.version)
    const [needed] = risk?.severity === 'Blocks' ? preparingReleases(risk, from) : []
    if (needed !== undefined) {
      const version = highestOf([...running, needed], needed.minor) ?? needed
      all.push({ ...exactStep(version), nodes: version.minor === from.minor ? 'Servers' : 'All' })
    }
    all.push(next)
  }
  return all.slice(0, -1)
}

/** Of several steps in one minor version, the last is enough. */
export function onePerMinor(steps: readonly PathStep[]): PathStep[] {
  return steps.flatMap((step) => {
    const same = steps.filter(({ version }) => version.minor === step.version.minor)
    if (same.at(-1) !== step) return []
    return same.length === 1 ? step : { ...step, nodes: 'All' }
  })
}

/** Brings agents that are minor versions behind to the servers' before those continue. */
export function withCatchUp(steps: readonly PathStep[], servers: Version): PathStep[] {
  const [first, ...rest] = steps
  if (first?.version.minor === servers.minor) return [{ ...first, nodes: 'All' }, ...rest]
  return [exactStep(servers), ...steps]
}
