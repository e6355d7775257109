/** What `--to` can name, and the release that it stands for now. */
import { firstRelease } from '../../api/releases/known-releases.ts'
import {
  type Distribution,
  minorName,
  releaseWith,
  type Version,
} from '../../api/releases/version.ts'
import type { Process } from '../../base/process.ts'
import { serverVersions } from '../../rollout/public/decisions.ts'
import { askBriefly } from './available.ts'
import { parseTarget } from './parse-target.ts'
import { obtainable, type ReleaseChoice, type ReleaseSource } from './release-source.ts'
import { distributionOf, fetchChannelRelease } from './target.ts'

export type Wanted =
  | { readonly is: 'Release'; readonly version: Version }
  /** Such as `v1.33.6`, without the distribution and its revision. */
  | { readonly is: 'Patch'; readonly patch: string }
  /** The release that `stable`, `latest` or a minor version names now. */
  | { readonly is: 'Newest'; readonly channel: string }

export type NamedRelease = Exclude<Wanted, { is: 'Newest' }>

const FIRST_REVISION: Readonly<Record<Distribution, string>> = { rke2: 'rke2r1', k3s: 'k3s1' }

/** @throws DroverError `Usage` */
export function parseWanted(given: string): Wanted {
  const text = given.trim().toLowerCase()
  if (text === 'stable' || text === 'latest') return { is: 'Newest', channel: text }
  const [, minor, patch] = /^v?(1\.[1-9]\d{1,3})(\.(?:0|[1-9]\d{0,3}))?$/.exec(text) ?? []
  if (minor === undefined) return { is: 'Release', version: parseTarget(given) }
  return patch === undefined
    ? { is: 'Newest', channel: `v${minor}` }
    : { is: 'Patch', patch: `v${minor}${patch}` }
}

/** @throws DroverError `CannotUpgrade` */
export async function resolveWanted(
  wanted: Wanted,
  source: ReleaseSource,
  process: Process,
  signal: AbortSignal,
): Promise<ReleaseChoice> {
  if (wanted.is === 'Release') return { version: wanted.version, named: wanted.version }
  const distribution = distributionOf(source.nodes)
  if (wanted.is === 'Newest') {
    const newest = await fetchChannelRelease(wanted.channel, distribution, process.outside, signal)
    return obtainable(newest.version, source)
  }
  const first = parseTarget(`${wanted.patch}+${FIRST_REVISION[distribution]}`)
  // A channel names only its newest release, so later revisions of an older patch stay unknown.
  const answer = await askBriefly(minorName(first), distribution, process, signal)
  const named = answer.is === 'Release' ? [answer.version] : []
  return obtainable(highestRevision(first, [...named, ...serverVersions(source.nodes)]), source)
}

/** A step of `--via`, for which no channel is asked. */
export function resolveStep(wanted: NamedRelease, { nodes }: ReleaseSource): Version {
  if (wanted.is === 'Release') return wanted.version
  const first = parseTarget(`${wanted.patch}+${FIRST_REVISION[distributionOf(nodes)]}`)
  return highestRevision(first, serverVersions(nodes))
}

function highestRevision(first: Version, known: readonly Version[]): Version {
  const revisions = known
    .filter(
      ({ minor, patch, pre }) => minor === first.minor && patch === first.patch && pre.length === 0,
    )
    .map(({ revision }) => revision ?? 1)
  return releaseWith(first, {
    revision: Math.max(firstRelease(first, first.patch).revision ?? 1, ...revisions),
  })
}
