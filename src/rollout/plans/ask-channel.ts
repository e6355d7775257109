/** Asks a Plan's release channel, and the channels of single minor versions on the same server. */
import type { Plan } from '../../api/plan/plan.ts'
import {
  type Distribution,
  minorName,
  parseCore,
  parseVersion,
  toReleaseForm,
  type Version,
} from '../../api/releases/version.ts'
import type { Track } from '../../api/state/plan-state.ts'
import { upToFive } from '../../base/text.ts'
import { withoutPassword } from '../../base/url.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isTrustedApiServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { cannotResolve, stillResolving, type VersionProblem } from '../reconcile/rollout.ts'
import type { TimedChannelAnswer } from './sightings.ts'

export type Asked = (
  | ({ readonly is: 'Ok' } & TimedChannelAnswer)
  | { readonly is: 'Failed'; readonly problem: VersionProblem }
) & {
  /** The versions that the channel itself names as withdrawn. */
  readonly withdrawn?: readonly string[] | undefined
}

export interface Asker {
  readonly plan: Plan
  /** The Plan's version, which the request names as in SUC. */
  readonly latestVersion: string
  /** A channel whose answer has changed is asked more often, until the change is confirmed. */
  readonly track?: Track | undefined
}

/** Channel servers of the two distributions, for Plans without their own channel. */
const CHANNELS: Readonly<Record<Distribution, string>> = {
  rke2: 'https://update.rke2.io/v1-release/channels',
  k3s: 'https://update.k3s.io/v1-release/channels',
}

/** Undefined until the server has responded. `what` names the channel in messages. */
function ask(
  url: string,
  what: string,
  { latestVersion, track }: Asker,
  reconcile: Reconcile,
): Asked | undefined {
  const { settings, now } = reconcile.cluster
  const maxAgeMs =
    track?.candidate === undefined
      ? settings.planPollingIntervalMs
      : Math.max(1000, settings.channelAgreementMs / 4)
  const seen = reconcile.ask('channel', url, maxAgeMs, { latestVersion })
  if (seen?.is !== 'Ok') return seen && { is: 'Failed', problem: cannotResolve(what, seen.error) }
  const { version, withdrawn } =
    typeof seen.value === 'string' ? { version: seen.value, withdrawn: [] } : seen.value
  if (version === undefined) {
    const why = `it has no release, and has withdrawn ${upToFive(withdrawn.map(toReleaseForm))}`
    return { is: 'Failed', problem: cannotResolve(what, why), withdrawn }
  }
  // Use the time of the response, not of this reconcile.
  return { is: 'Ok', version, withdrawn, atMs: now.wall + (now.skew ?? 0) - (now.mono - seen.at) }
}

/**
 * The release of the Plan's channel, or of the minor version that is `behind` it. A cluster whose
 * servers are past that minor version gets the patches of their own.
 */
export function askChannel(url: string, behind: number, asker: Asker, reconcile: Reconcile): Asked {
  const seen = ask(url, `channel ${withoutPassword(url)}`, asker, reconcile)
  if (seen === undefined)
    return { is: 'Failed', problem: stillResolving('waiting for the channel server to respond') }
  if (seen.is === 'Failed') return seen
  const named = parseVersion(seen.version)
  if (named === undefined || behind === 0) return seen
  const minor = minorBehind(named, behind, reconcile.servers)
  if (minor >= named.minor) return seen
  const earlier = askMinor({ ...named, minor }, 'release.minorsBehind', asker, reconcile)
  if (earlier.is === 'Failed') return earlier
  const times = [earlier.atMs, seen.atMs]
  return { ...earlier, atMs: Math.max(...times), oldestMs: Math.min(...times) }
}

export const minorBehind = (named: Version, behind: number, servers: readonly NodeView[]): number =>
  Math.max(
    named.minor - behind,
    ...servers
      .filter(isTrustedApiServer)
      .map(({ kubeletVersion }) => parseCore(kubeletVersion)?.minor ?? 0),
  )

/** The newest release of a minor version, from its channel. `purpose` is for messages. */
function askMinor(minor: Version, purpose: string, asker: Asker, reconcile: Reconcile): Asked {
  const name = minorName(minor)
  const url = channelOf(asker.plan, name, minor.distribution)
  const what = `channel ${withoutPassword(url)} for ${purpose}`
  const seen = ask(url, what, asker, reconcile)
  if (seen === undefined)
    return {
      is: 'Failed',
      problem: stillResolving(
        `waiting for the channel server to return the latest ${name} release`,
      ),
    }
  if (seen.is === 'Failed') return seen
  const version = parseVersion(seen.version)
  return version?.distribution === minor.distribution && minorName(version) === name
    ? seen
    : { is: 'Failed', problem: cannotResolve(what, `it returned ${seen.version}`) }
}

export const askStep = (minor: Version, asker: Asker, reconcile: Reconcile): Asked =>
  askMinor(minor, `intermediate version ${minorName(minor)}`, asker, reconcile)

/**
 * The Plan's own channel with its last path element replaced, or the default channel of the
 * distribution.
 */
export function channelOf(
  { spec }: Pick<Plan, 'spec'>,
  name: string,
  distribution: Distribution,
): string {
  const own = /^([^?#]*\/)[^/?#]+\/*((?:\?[^#]*)?)(?:#.*)?$/.exec(spec.channel ?? '')
  // Without a path, the last element is the host, which must not be replaced.
  if (own === null || /^[A-Za-z][A-Za-z0-9+.-]*:\/\/$/.test(own[1] ?? ''))
    return `${CHANNELS[distribution]}/${name}`
  return `${own[1]}${name}${own[2]}`
}
