/**
 * Decides what a ring of clusters offers as a release channel. All evidence is in the Plans, so a
 * restart changes nothing, and replicas agree.
 */
import { minorName, parseVersion } from '../../api/releases/version.ts'
import { groupedBy } from '../../base/cached.ts'
import { plural } from '../../base/text.ts'
import type { Plans, Reading } from './members.ts'
import { newestFirst, type RingEvidence, ringEvidenceOf } from './plan-evidence.ts'

/** Versions are named as their releases are, with `+`. */
export interface Ring {
  /** The number of clusters. */
  readonly size: number
  /** What all clusters have qualified, newest first. Empty when `problem` is set. */
  readonly qualified: readonly string[]
  /** What has turned out to be bad in any cluster, newest first. */
  readonly withdrawn: readonly string[]
  readonly problem?: string
  /** The clusters that keep the ring from qualifying a newer version, or any. */
  readonly waitsFor: readonly string[]
  readonly unreachable: readonly string[]
}

const NO_PLANS: Plans = { namespace: '', plans: [] }

/** For a cluster that is unreachable, this is what it said last. */
export const evidenceIn = ({ value = NO_PLANS }: Reading<Plans>): RingEvidence =>
  ringEvidenceOf(value)

/** @param tolerate how many clusters may be unreachable */
export function ringOf(clusters: readonly Reading<Plans>[], tolerate: number): Ring {
  const names = (some: readonly Reading<Plans>[]) => some.map(({ name }) => name)
  const away = clusters.filter(({ value, failure }) => value === undefined || failure !== undefined)
  // A cluster that the release has killed looks like one that is merely offline.
  const voting = clusters.filter(
    (cluster) => !away.includes(cluster) || evidenceIn(cluster).isTrying,
  )
  const common = {
    size: clusters.length,
    withdrawn: newestFirst(clusters.flatMap((cluster) => evidenceIn(cluster).withdrawn)),
    unreachable: names(away),
  }
  if (away.length > tolerate || away.length === clusters.length) {
    const problem = `${away.length} of ${plural(clusters.length, 'cluster')} cannot be read; the channel's log says which and why`
    return { ...common, qualified: [], problem, waitsFor: names(away) }
  }
  const evidence = voting.map(evidenceIn)
  const known = newestFirst(evidence.flatMap((cluster) => cluster.known))
  const qualified = known.filter((version) =>
    evidence.every((ofCluster) => ofCluster.qualified.has(version)),
  )
  const waitsFor = names(
    voting.filter((cluster) => !evidenceIn(cluster).qualified.has(known[0] ?? '')),
  )
  if (qualified.length > 0) return { ...common, qualified, waitsFor }
  const problem = `no version is qualified by all clusters; ${whatIsMissing(evidence)}`
  return { ...common, qualified, waitsFor, problem }
}

const LACKS: Readonly<Record<NonNullable<RingEvidence['lacks']>, string>> = {
  Plans: 'no Plan upgrades Kubernetes',
  Version: 'a Plan is invalid or has no version',
  Soak: 'a Plan has qualified nothing, which takes release.soak in its RolloutPolicy and a finished soak',
}

/** Anyone may read the response, so it names no cluster. */
function whatIsMissing(evidence: readonly RingEvidence[]): string {
  const byLack = groupedBy(evidence, ({ lacks }) => lacks)
  const [first] = (['Plans', 'Version', 'Soak'] as const).filter((lack) => byLack.has(lack))
  return first === undefined
    ? 'their Plans have qualified different versions'
    : `in ${plural(byLack.get(first)?.length ?? 0, 'cluster')}, ${LACKS[first]}`
}

/** The header must stay short enough for proxies. */
const MAX_IN_HEADER = 50

/** The clusters take turns, so that none can push another's withdrawal out of the header. */
export function withdrawnForHeader(clusters: readonly Reading<Plans>[]): readonly string[] {
  const queues = clusters.map((cluster) => evidenceIn(cluster).withdrawn)
  const chosen = new Set<string>()
  for (let turn = 0; turn < MAX_IN_HEADER; turn += 1)
    for (const { [turn]: version } of queues)
      if (version !== undefined && chosen.size < MAX_IN_HEADER) chosen.add(version)
  return newestFirst(chosen)
}

/** The ring's newest version for `stable`, `latest` and each `vX.Y`. */
export function channelsOf({ qualified }: Ring): ReadonlyMap<string, string> {
  const channels = new Map<string, string>()
  for (const text of qualified) {
    const version = parseVersion(text)
    for (const name of ['stable', 'latest', ...(version ? [minorName(version)] : [])])
      if (!channels.has(name)) channels.set(name, text)
  }
  return channels
}
