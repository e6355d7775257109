/**
 * Resolves `spec.channel` to a version: asks the channel, records its releases in the Plan's
 * state, and chooses one of them.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Plan } from '../../api/plan/plan.ts'
import { minorName, parseCore, parseVersion, toReleaseForm } from '../../api/releases/version.ts'
import {
  asStored,
  type ChannelState,
  type PlanState,
  type Track,
} from '../../api/state/plan-state.ts'
import { isPolicyUnknown, type Rules } from '../policy/rules.ts'
import { isLabeledServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { cannotResolve, type Release } from '../reconcile/rollout.ts'
import { correctedStamp, stampNow } from '../reconcile/stamps.ts'
import { askChannel, type Asked, askStep } from './ask-channel.ts'
import { chooseRelease, isUrgent, releaseOf, soakEndFor, type Terms } from './choose-release.ts'
import { selectedBy } from './node-selector.ts'
import { type Peer, peersOn, startedVersion } from './peers.ts'
import { considerSighting, isLower, trimmed, withSighting, withWithdrawn } from './sightings.ts'
import type { Goal } from './stepping.ts'

/** How many channels of intermediate minor versions are followed at once. */
const MAX_STEPS = 8

/** A shorter outage of a channel is not stored. */
const BRIEF_MS = 300_000

export interface ChannelFollower {
  readonly plan: Plan
  readonly rules: Rules
  readonly state: PlanState
  /** Whether the Plan's state can be written. */
  readonly writable: boolean
  /** The version that an operator wants to start without its waits. */
  readonly urgent: string | undefined
}

/** A Plan and its channel, before the channel is asked. */
interface Subscription extends ChannelFollower {
  readonly known: ChannelState
  readonly peers: readonly Peer[]
  readonly terms: Terms
  /** Without its rules, or the ID that its stagger needs, a Plan cannot tell which release is due. */
  readonly lacks: 'Nothing' | 'Rules' | 'ClusterID'
}

export function resolveChannel(follower: ChannelFollower, reconcile: Reconcile): Goal {
  const url = follower.plan.spec.channel
  if (url === undefined || url === '')
    return { version: '', problem: cannotResolve('plan', 'missing channel and version') }

  const subscription = subscriptionTo(url, follower, reconcile)
  const { asked, channel } = pollChannel(subscription, reconcile)
  const silence = silenceOf(asked, follower, reconcile)
  const problem = asked.is === 'Ok' ? undefined : asked.problem
  if (channel.answer === undefined) return { version: '', problem, ...stored(silence, follower) }

  const choice = chooseFrom(channel, channel.answer, subscription, reconcile)
  const goal = { version: choice.version, problem: problem?.failed === true ? problem : undefined }
  // Each reconcile would see the releases for the first time. A guard blocks the Plan.
  if (!follower.writable) return goal
  return {
    ...goal,
    channel: {
      releases: choice.releases,
      steps: choice.steps,
      withdrawnByPeers: withdrawnIn(subscription.peers),
      lacksRules: subscription.lacks === 'Rules',
      unconfirmed:
        whyUnconfirmed(choice.version, asked, channel.candidate) ?? choice.unconfirmedStep,
    },
    ...stored({ channel: choice.channel, ...silence }, follower),
  }
}

function subscriptionTo(
  url: string,
  follower: ChannelFollower,
  reconcile: Reconcile,
): Subscription {
  const { rules, urgent } = follower
  const peers = peersOn(url, reconcile)
  const known = storedChannel(url, follower, reconcile)
  const terms = { spec: rules.release, clusterID: clusterIDFor(rules, known, reconcile), urgent }
  return { ...follower, known, peers, terms, lacks: lackOf(follower, terms, reconcile) }
}

function lackOf(
  follower: ChannelFollower,
  terms: Terms,
  reconcile: Reconcile,
): Subscription['lacks'] {
  if (areRulesMissing(follower, reconcile)) return 'Rules'
  if (terms.spec.staggerMs > 0 && terms.clusterID === undefined) return 'ClusterID'
  return 'Nothing'
}

/** The version that a Plan keeps because it cannot choose another. */
const frozenVersion = ({ lacks, known }: Subscription): string | undefined =>
  lacks === 'Nothing' ? undefined : known.version

/** A change of `minorsBehind` drops releases, so it waits until the Plan can choose another. */
function minorsBehindOf(subscription: Subscription): number {
  const { lacks, known, rules } = subscription
  if (lacks === 'Rules' || frozenVersion(subscription) !== undefined) return known.behind ?? 0
  return rules.release.minorsBehind
}

/** Asks the channel, and adds its answer to what is known. */
function pollChannel(
  subscription: Subscription,
  reconcile: Reconcile,
): { readonly asked: Asked; readonly channel: ChannelState } {
  const { plan, known, peers } = subscription
  const behind = minorsBehindOf(subscription)
  const asker = { plan, latestVersion: known.version ?? '', track: known }
  const asked = askChannel(known.url, behind, asker, reconcile)
  const prepared = asked.is === 'Ok' ? atDistance(known, behind, asked.version, peers) : known
  return { asked, channel: { ...followed(prepared, asked, reconcile), url: known.url } }
}

interface ChannelChoice {
  readonly version: string
  readonly releases: readonly Release[]
  /** The releases of the minor versions on the way to `version`. */
  readonly steps: readonly Release[]
  /** Why the step in progress may have been withdrawn. */
  readonly unconfirmedStep: string | undefined
  /** What to persist. */
  readonly channel: ChannelState
}

function chooseFrom(
  channel: ChannelState,
  answer: string,
  subscription: Subscription,
  reconcile: Reconcile,
): ChannelChoice {
  const { plan, known, peers, terms } = subscription
  const releases = releasesOf(channel, terms, peers, reconcile)
  const version =
    frozenVersion(subscription) ??
    chooseRelease(
      { plan, peers, releases, answer, accepted: known.version, floor: known.floor },
      reconcile,
    )
  const floor = floorUnder(version, channel, subscription, reconcile)
  const { minors, unconfirmed } =
    subscription.lacks === 'Rules'
      ? { minors: known.minors, unconfirmed: undefined }
      : followSteps({ ...channel, version }, subscription, reconcile)
  return {
    version,
    releases,
    steps: stepReleases(minors, version, terms, reconcile),
    unconfirmedStep: unconfirmed,
    channel: {
      ...channel,
      ...trimmed(channel, version),
      version,
      floor,
      clusterID: terms.clusterID,
      minors,
    },
  }
}

/** The last version that the Plan began to install before it chose `version`. */
function floorUnder(
  version: string,
  channel: ChannelState,
  { plan, known }: Subscription,
  reconcile: Reconcile,
): string | undefined {
  const replaced = version === known.version ? undefined : startedVersion(plan, reconcile)
  const floor = replaced ?? channel.floor
  // A change of `minorsBehind` drops a version for which a node may have been claimed.
  return isLower(version, floor ?? '') ? undefined : floor
}

function stepReleases(
  minors: ChannelState['minors'],
  target: string,
  terms: Terms,
  reconcile: Reconcile,
): readonly Release[] {
  // The target's stagger has already spread the clusters.
  const spec = { ...terms.spec, staggerMs: 0 }
  return Object.values(minors ?? {})
    .flatMap(({ seen = [] }) => seen)
    .map((sighting) => {
      // An urgent target would otherwise wait for its steps.
      const urgent = isUrgent(target, terms) ? sighting.version : terms.urgent
      return releaseOf(sighting, { ...terms, spec, urgent }, reconcile)
    })
}

/** The state to persist, if it has changed. */
function stored(
  parts: Partial<PlanState>,
  { state, writable }: ChannelFollower,
): Pick<Goal, 'state'> {
  const next = asStored({ ...state, ...parts }) as PlanState
  return !writable || isDeepStrictEqual(next, state) ? {} : { state: next }
}

/** What is known about the channel, in which the Plan's version counts as a release. */
function storedChannel(
  url: string,
  { plan, state }: ChannelFollower,
  reconcile: Reconcile,
): ChannelState {
  const { conditions, latestVersion } = plan.status
  // A version that SUC resolved is kept until the channel has returned another one for long enough.
  const isInherited =
    state.channel === undefined &&
    latestVersion !== '' &&
    conditions.some(
      (c) => c.type === 'LatestResolved' && c.status === 'True' && c.reason === 'Channel',
    )
  const channel: ChannelState =
    state.channel?.url === url
      ? state.channel
      : isInherited
        ? { url, version: latestVersion }
        : { url }
  const { version, answer = version, seen = [] } = channel
  if (version === undefined) return channel
  // Earlier releases of Drover stored only the version.
  const all = seen.some((sighting) => sighting.version === version)
    ? seen
    : withSighting(seen, { version, at: stampNow(reconcile) })
  return correctedTrack({ ...channel, answer, seen: all }, reconcile)
}

const correctedTrack = <T extends Track>(track: T, reconcile: Reconcile): T => ({
  ...track,
  seen: track.seen?.map((sighting) => ({
    ...sighting,
    at: correctedStamp(sighting.at, reconcile),
  })),
})

/**
 * Returns true when the policy that chose the Plan's releases cannot be read or was removed. The
 * Plan then keeps its version, instead of taking a release that the policy may have held back.
 */
function areRulesMissing({ plan, rules, state }: ChannelFollower, reconcile: Reconcile): boolean {
  if (reconcile.cluster.policies === undefined) return true
  return state.policy?.release === true && isPolicyUnknown(plan, rules)
}

/**
 * Prepares the state for an answer. A new Plan learns from its peers how long the cluster has seen
 * each release. After a change of `minorsBehind`, a lower answer withdraws nothing.
 */
function atDistance(
  known: ChannelState,
  minorsBehind: number,
  answered: string,
  peers: readonly Peer[],
): ChannelState {
  const behind = minorsBehind === 0 ? undefined : minorsBehind
  if (known.version === undefined) {
    const learned = peers
      .map(({ state }) => state.channel)
      .find((other) => other?.url === known.url && other.behind === behind)?.seen
    return {
      ...known,
      behind,
      seen: learned?.filter((sighting) => sighting.withdrawnAt === undefined),
    }
  }
  if (known.behind === behind) return known
  const seen = known.seen?.filter(
    ({ version, withdrawnAt }) => withdrawnAt !== undefined || !isLower(answered, version),
  )
  return { ...known, behind, answer: undefined, seen }
}

function followed(track: Track, asked: Asked, reconcile: Reconcile): Track {
  const { channelAgreementMs } = reconcile.cluster.settings
  const stamp = stampNow(reconcile)
  const next = asked.is === 'Ok' ? considerSighting(track, asked, stamp, channelAgreementMs) : track
  return withWithdrawn(next, asked.withdrawn ?? [], stamp)
}

/** Since when the channel has failed. */
function silenceOf(
  asked: Asked,
  { plan, state: { silentSince, silenceID } }: ChannelFollower,
  reconcile: Reconcile,
): Pick<PlanState, 'silentSince' | 'silenceID'> {
  const isSilent =
    asked.is === 'Failed' &&
    (silentSince !== undefined ||
      (asked.problem.failed &&
        reconcile.timers.keepAndCheckElapsed('channelFailing', plan.metadata.uid, BRIEF_MS)))
  if (!isSilent) return { silentSince: undefined, silenceID: undefined }
  const since = silentSince ?? stampNow(reconcile) - BRIEF_MS
  return { silentSince: correctedStamp(since, reconcile), silenceID: silenceID ?? since }
}

/**
 * The ID is stored, so that a new leader knows at once when a release is due. Without access to
 * the ID, the policy's UID also differs between clusters.
 */
function clusterIDFor(rules: Rules, known: ChannelState, reconcile: Reconcile): string | undefined {
  if (known.clusterID !== undefined || rules.release.staggerMs === 0) return known.clusterID
  const seen = reconcile.ask('clusterID', '', Number.POSITIVE_INFINITY)
  return seen?.is === 'Ok' ? seen.value || rules.policy?.uid : undefined
}

function releasesOf(
  { seen = [], version }: ChannelState,
  terms: Terms,
  peers: readonly Peer[],
  reconcile: Reconcile,
): readonly Release[] {
  const releases = seen.map((sighting) => releaseOf(sighting, terms, reconcile))
  const position = releases.findIndex((release) => release.version === version)
  return releases.map((release, index) =>
    index <= position || isUrgent(release.version, terms)
      ? release
      : { ...release, soakEndsAt: soakEndFor(release, releases, peers, reconcile) },
  )
}

/**
 * Follows the channels of the minor versions that the servers will step through, from the time that
 * a release needs them. Their releases are then old enough when that release is.
 */
function followSteps(
  channel: ChannelState & { readonly version: string },
  { plan, rules, state }: ChannelFollower,
  reconcile: Reconcile,
): { readonly minors?: ChannelState['minors']; readonly unconfirmed?: string | undefined } {
  const { version, answer = version } = channel
  const last = parseVersion(isLower(answer, version) ? version : answer)
  const step = state.step?.version
  // A step outlasts a policy that is invalid or gone, and so must the knowledge of its withdrawal.
  if (!rules.stepThroughMinors || last === undefined)
    return step === undefined ? {} : { minors: channel.minors }
  const { selected } = selectedBy(plan, reconcile)
  const running = reconcile.servers
    .filter((node) => isLabeledServer(node) && selected.has(node.name))
    .map(({ kubeletVersion }) => parseCore(kubeletVersion)?.minor ?? last.minor)
  const minors: Record<string, Track> = {}
  let unconfirmed: string | undefined
  const low = Math.min(last.minor, ...running)
  // The servers' own minor version matters for the step in progress, and for one that etcd needs.
  const needsLow = rules.release.minAgeMs > 0 || parseCore(step ?? '')?.minor === low
  const first = needsLow ? low : low + 1
  for (let minor = first; minor < Math.min(last.minor, first + MAX_STEPS); minor++) {
    const name = minorName({ ...last, minor })
    const track = correctedTrack(channel.minors?.[name] ?? {}, reconcile)
    const asked = askStep({ ...last, minor }, { plan, latestVersion: version, track }, reconcile)
    if (asked.is === 'Ok' || track.answer !== undefined)
      minors[name] = trimmed(followed(track, asked, reconcile), step)
    if (step?.startsWith(`${name}.`))
      unconfirmed = whyUnconfirmed(step, asked, minors[name]?.candidate)
  }
  return Object.keys(minors).length === 0 ? { unconfirmed } : { minors, unconfirmed }
}

/** The agents' Plan steps to the servers' version, whose channel only the servers' Plan follows. */
const withdrawnIn = (peers: readonly Peer[]): readonly string[] =>
  peers
    .flatMap(({ state }) => Object.values(state.channel?.minors ?? {}))
    .flatMap(({ seen = [] }) => seen)
    .flatMap(({ version, withdrawnAt }) => (withdrawnAt === undefined ? [] : [version]))

/** Why the version may have been withdrawn. A channel that fails is no reason. */
function whyUnconfirmed(version: string, asked: Asked, candidate?: string): string | undefined {
  if (asked.is === 'Failed') return asked.problem.failed ? undefined : asked.problem.message
  return candidate !== undefined && isLower(candidate, version)
    ? `the channel has just returned the lower version ${toReleaseForm(candidate)}; waiting to see if that lasts`
    : undefined
}
