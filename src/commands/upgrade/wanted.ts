/** What `--to` can name, and the release that it stands for now. */
import {
  compareVersions,
  type Distribution,
  minorName,
  parseVersion,
  type Version,
} from '../../api/version.ts'
import type { Process } from '../../base/process.ts'
import { parseTarget } from '../check/target.ts'
import type { NodeView } from '../../rollout/reconcile/cluster-state.ts'
import { askBriefly } from './available.ts'
import { fetchChannelRelease, distributionOf } from './target.ts'

export type Wanted =
  | { readonly is: 'Release'; readonly version: Version }
  /** Such as `v1.33.6`, without the distribution and its revision. */
  | { readonly is: 'Patch'; readonly patch: string }
  /** The release that `stable`, `latest` or a minor version names now. */
  | { readonly is: 'Newest'; readonly channel: string }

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
  nodes: readonly NodeView[],
  process: Process,
  signal: AbortSignal,
): Promise<Version> {
  if (wanted.is === 'Release') return wanted.version
  const distribution = distributionOf(nodes)
  if (wanted.is === 'Newest')
    return (await fetchChannelRelease(wanted.channel, distribution, process.outside, signal))
      .version
  const first = parseTarget(`${wanted.patch}+${FIRST_REVISION[distribution]}`)
  // A channel names only its newest release, so later revisions of an older patch stay unknown.
  const answer = await askBriefly(minorName(first), distribution, process, signal)
  const known = [
    ...(answer.is === 'Release' ? [answer.version] : []),
    ...nodes.flatMap(({ kubeletVersion }) => parseVersion(kubeletVersion) ?? []),
  ]
  const revisions = known.filter(
    ({ minor, patch, pre }) => minor === first.minor && patch === first.patch && pre.length === 0,
  )
  const { revision } = [first, ...revisions].toSorted(compareVersions).at(-1) ?? first
  return parseTarget(first.text.replace(/1$/, String(revision ?? 1)))
}
