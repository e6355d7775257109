/** Keeps track of one channel: which releases it has returned, since when, and which it withdrew. */
import semverCompare from 'semver/functions/compare.js'
import semverValid from 'semver/functions/valid.js'
import { isBlocked } from '../../api/policy/release.ts'
import { compareVersionTexts, isKubernetesVersion } from '../../api/releases/version.ts'
import type { Sighting, Track } from '../../api/state/plan-state.ts'

/** Longest list of releases of one channel. */
const MAX_SIGHTINGS = 12

/** How many releases before the one in use are kept, for a Plan that has to go back. */
const KEPT_EARLIER = 2

export interface TimedChannelAnswer {
  /** With `-` for `+`. */
  readonly version: string
  /** When the channel responded, by the API server's clock. */
  readonly atMs: number
  /** For an answer that takes two responses: the time of the earlier one. */
  readonly oldestMs?: number
}

/**
 * Returns the track after an answer. The first answer counts at once. A change, up or down, counts
 * only after the channel has given the same answer for `agreementMs`.
 *
 * @param stamp the present, as a stamp
 */
export function considerSighting(
  track: Track,
  { version, atMs, oldestMs = atMs }: TimedChannelAnswer,
  stamp: number,
  agreementMs: number,
): Track {
  const { candidate, candidateSince = 0, ...settled } = track
  const before = track.seen ?? []
  const isWithdrawn = before.some(
    (sighting) => sighting.version === version && sighting.withdrawnAt !== undefined,
  )
  if (version === track.answer && !isWithdrawn) return settled
  if (track.answer !== undefined) {
    // Start again when the clock was set back; otherwise the wait would get longer, or never end.
    if (candidate !== version || candidateSince > atMs)
      return { ...track, candidate: version, candidateSince: atMs }
    if (oldestMs - candidateSince < agreementMs) return track
  }
  const known = before.find(
    (sighting) => sighting.version === version && sighting.withdrawnAt === undefined,
  )
  const others = before
    .filter((sighting) => sighting.version !== version)
    .map((sighting) =>
      isLower(version, sighting.version) ? { withdrawnAt: stamp, ...sighting } : sighting,
    )
  return {
    ...settled,
    answer: version,
    seen: withSighting(others, known ?? { version, at: stamp }),
  }
}

/** A channel that names a release as withdrawn is believed at once. */
export function withWithdrawn(track: Track, block: readonly string[], stamp: number): Track {
  if (block.length === 0) return track
  const { candidate = '', candidateSince: _since, ...settled } = track
  const seen = track.seen?.map((sighting) =>
    isBlocked({ block }, sighting.version) ? { withdrawnAt: stamp, ...sighting } : sighting,
  )
  return { ...(isBlocked({ block }, candidate) ? settled : track), seen }
}

/** Adds a release in its place. Versions that cannot be compared are in the order of their arrival. */
export function withSighting(seen: readonly Sighting[], added: Sighting): Sighting[] {
  const higher = seen.findIndex(({ version }) => isLower(added.version, version))
  return seen.toSpliced(higher === -1 ? seen.length : higher, 0, added)
}

/**
 * Bounds the list. Of the releases that wait, the oldest and the newest are kept, so that frequent
 * releases cannot keep all of them from becoming old enough.
 */
export function trimmed(track: Track, inUse: string | undefined): Track {
  if (track.seen === undefined) return track
  const isNeeded = ({ version }: Sighting): boolean => version === inUse || version === track.answer
  const first = track.seen.findIndex(({ version }) => version === inUse) - KEPT_EARLIER
  const seen = track.seen.filter((sighting, index) => index >= first || isNeeded(sighting))
  while (seen.length > MAX_SIGHTINGS) {
    const withdrawn = seen.findIndex(
      (sighting) => sighting.withdrawnAt !== undefined && !isNeeded(sighting),
    )
    seen.splice(
      withdrawn === -1 ? seen.findLastIndex((sighting) => !isNeeded(sighting)) : withdrawn,
      1,
    )
  }
  return { ...track, seen }
}

/** False when the two cannot be compared. */
export function isLower(version: string, than: string): boolean {
  const order = compareVersionTexts(version, than)
  if (order !== undefined) return order < 0
  // As semver, versions of RKE2 and K3s would be pre-releases of each other.
  if (isKubernetesVersion(version) || isKubernetesVersion(than)) return false
  const [a, b] = [semverValid(version), semverValid(than)]
  return a !== null && b !== null && semverCompare(a, b) < 0
}
