/**
 * Chooses a Plan's version among the releases that its channel has returned: the newest one that is
 * old enough, not blocked and not withdrawn. Without `release` in a policy, that is the channel's
 * current release.
 */
import { createHash } from 'node:crypto'
import { planLabel } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { isBlocked, isSameVersion, type ReleaseSpec } from '../../api/policy/release.ts'
import { compareToTarget, isKubernetesVersion } from '../../api/releases/version.ts'
import type { Sighting } from '../../api/state/plan-state.ts'
import { soakOf } from '../health/stored-soak.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Release } from '../reconcile/rollout.ts'
import { isReached } from '../reconcile/stamps.ts'
import { selectedBy } from './node-selector.ts'
import { type Peer, startedVersion } from './peers.ts'
import { isLower } from './sightings.ts'

export interface Terms {
  readonly spec: ReleaseSpec
  /** Undefined while it is being read. */
  readonly clusterID: string | undefined
  /** The version that an operator wants to start without its waits. */
  readonly urgent: string | undefined
}

/** Applies the policy to a release. */
export function releaseOf(sighting: Sighting, terms: Terms, reconcile: Reconcile): Release {
  const { version, at, withdrawnAt } = sighting
  const { spec, clusterID } = terms
  const blocked = isBlocked(spec, version)
  const common = { version, firstSeen: at, withdrawnAt, blocked }
  const delayMs = spec.minAgeMs + staggerOf(spec, clusterID, version)
  const isWaiting =
    delayMs > 0 &&
    withdrawnAt === undefined &&
    !blocked &&
    !isUrgent(version, terms) &&
    !isReached(at + delayMs, reconcile)
  return isWaiting ? { ...common, dueAt: at + delayMs } : common
}

export const isUrgent = (version: string, { urgent }: Terms): boolean =>
  urgent !== undefined && isSameVersion(urgent, version)

/** The same for every Plan and every leader of a cluster. */
function staggerOf(
  { staggerMs }: ReleaseSpec,
  clusterID: string | undefined,
  version: string,
): number {
  if (staggerMs === 0 || clusterID === undefined) return staggerMs
  const digest = createHash('sha256').update(`${clusterID} ${version}`).digest()
  return Math.floor((digest.readUInt32BE() / 2 ** 32) * staggerMs)
}

export const isUsable = ({ withdrawnAt, blocked }: Release): boolean =>
  withdrawnAt === undefined && !blocked

/**
 * When the soaks that keep the peers from taking a newer release end, as a stamp. A soak that is
 * failing ends all waits, because the release may fix it.
 */
export function soakEndFor(
  { version }: Release,
  releases: readonly Release[],
  peers: readonly Peer[],
  reconcile: Reconcile,
): number | undefined {
  const ends: number[] = []
  for (const { key, plan, state } of peers) {
    const { soak, channel } = state
    if (channel?.version === version) return undefined
    const { soakMs } = reconcile.rules(key).release
    if (soakMs === undefined || soak === undefined || soak.hash !== plan.status.latestHash) continue
    const current = soakOf(state, soak.version)
    if (current.is === 'Qualified') continue
    if (current.is !== 'Soaking') return undefined
    const soaked = releases.find((release) => release.version === soak.version)
    const isWorthIt = soaked !== undefined && isUsable(soaked) && !isLower(version, soak.version)
    if (isWorthIt) ends.push(current.healthySince + soakMs)
  }
  return ends.length === 0 ? undefined : Math.max(...ends)
}

export interface Choice {
  readonly plan: Plan
  readonly peers: readonly Peer[]
  /** Oldest first. */
  readonly releases: readonly Release[]
  /** The channel's current release. */
  readonly answer: string
  /** The Plan's version so far. */
  readonly accepted: string | undefined
  /** The last version before that which the Plan has started. */
  readonly floor: string | undefined
}

/** The result may be a release that cannot start. A guard blocks the Plan then. */
export function chooseRelease(choice: Choice, reconcile: Reconcile): string {
  const { plan, releases, answer, accepted, floor } = choice
  const position = releases.findIndex(({ version }) => version === accepted)
  const nodes = () => [...selectedBy(plan, reconcile).selected.values()]
  const isPossible = (release: Release, index: number): boolean => {
    if (!isUsable(release)) return false
    if (index < position) return !isBackward(release.version, choice, reconcile)
    if (index === position || release.version === answer) return true
    // The nodes were upgraded in another way while this release waited.
    return nodes().length === 0 || !nodes().every((node) => isAbove(node, release.version))
  }
  const isDue = ({ dueAt, soakEndsAt }: Release): boolean =>
    dueAt === undefined && soakEndsAt === undefined
  const ready = releases.findLast((release, index) => isDue(release) && isPossible(release, index))
  if (ready !== undefined) return ready.version
  const current = releases[position]
  const canReturn = floor !== undefined && !isBackward(floor, choice, reconcile)
  // The current release waits again. The floor needs no age, because the Plan has installed it.
  if (canReturn && releases.some((release) => release.version === floor && isUsable(release)))
    return floor
  if (current !== undefined && (isUsable(current) || hasPeerStarted(choice, reconcile)))
    return current.version
  if (canReturn) return floor
  return releases.find(isPossible)?.version ?? current?.version ?? answer
}

const isAbove = ({ kubeletVersion }: NodeView, version: string): boolean =>
  compareToTarget(kubeletVersion, version) === 1

const hasPeerStarted = ({ peers, accepted }: Choice, reconcile: Reconcile): boolean =>
  peers.some(
    ({ plan }) =>
      plan.status.latestVersion === accepted && startedVersion(plan, reconcile) !== undefined,
  )

/** Returns true when going back to this version might downgrade a node, or split the peers. */
function isBackward(version: string, choice: Choice, reconcile: Reconcile): boolean {
  const { plan, peers, floor } = choice
  if (hasPeerStarted(choice, reconcile) || isLower(version, floor ?? '')) return true
  const nodesOf = (peer: Plan) => [...selectedBy(peer, reconcile).selected.values()]
  // Only the Plan knows which version of other software the nodes run.
  if (!isKubernetesVersion(version) && floor === undefined)
    return nodesOf(plan).some(({ labels }) => labels[planLabel(plan.metadata.name)] !== undefined)
  return peers.some(
    (peer) =>
      isLower(version, startedVersion(peer.plan, reconcile) ?? '') ||
      nodesOf(peer.plan).some((node) => isAbove(node, version)),
  )
}
