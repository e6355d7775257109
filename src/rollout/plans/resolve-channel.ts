/**
 * Resolves `spec.channel` to a version: asks the channel, records its releases in the persisted
 * state, and chooses one of them.
 */
import { isDeepStrictEqual } from 'node:util'
import { asStored, type ChannelState, type PlanState, type Track } from '../../api/state/memory.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { minorName, parseCore, parseVersion, toReleaseForm } from '../../api/releases/version.ts'
import { isPolicyUnknown, type Rules } from '../policy/rules.ts'
import { isLabeledServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { cannotResolve, type Release } from '../reconcile/rollout.ts'
import { stampNow, correctedStamp } from '../reconcile/stamps.ts'
import { type Asked, askChannel, askStep } from './ask-channel.ts'
import { chooseRelease, isUrgent, releaseOf, soakEndFor, type Terms } from './choose-release.ts'
import { selectedBy } from './node-selector.ts'
import { type Peer, peersOn, startedVersion } from './peers.ts'
import { isLower, trimmed, considerSighting, withSighting, withWithdrawn } from './sightings.ts'
import type { Goal } from './stepping.ts'

/** How many channels of intermediate minor versions are followed at once. */
const MAX_STEPS = 8

/** A shorter outage of a channel is not stored. */
const BRIEF_MS = 300_000

export interface ChannelFollower {
  readonly plan: Plan
  readonly rules: Rules
  readonly state: PlanState
  /** Whether the persisted state can be written. */
  readonly writable: boolean
  /** The version that an operator wants to start without its waits. */
  readonly urgent: string | undefined
}

export function resolveChannel(follower: ChannelFollower, reconcile: Reconcile): Goal {
  const { plan, rules, urgent } = follower
  const url = plan.spec.channel
  if (url === undefined || url === '')
    return { version: '', problem: cannotResolve('plan', 'missing channel and version') }
  const peers = peersOn(url, reconcile)
  const known = remembered(url, follower, reconcile)
  const accepted = known.version
  const lacksRules = areRulesMissing(follower, reconcile)
  const clusterID = clusterIDFor(rules, known, reconcile)
  const isFrozen = lacksRules || (rules.release.staggerMs > 0 && clusterID === undefined)
  const keepsVersion = isFrozen && accepted !== undefined
  // A change of `minorsBehind` drops releases, so it waits until the Plan can choose another.
  const behind = lacksRules || keepsVersion ? (known.behind ?? 0) : rules.release.minorsBehind
  const asker = { plan, latestVersion: accepted ?? '', track: known }
  const asked = askChannel(url, behind, asker, reconcile)
  const problem = asked.ok ? undefined : asked.problem
  const silence = silenceOf(asked, follower, reconcile)
  const prepared = asked.ok ? atDistance(known, behind, asked.version, peers) : known
  const channel: ChannelState = { ...followed(prepared, asked, reconcile), url }
  const { answer, candidate } = channel
  if (answer === undefined) return { version: '', problem, ...stored(silence, follower) }

  const terms = { spec: rules.release, clusterID, urgent }
  const releases = releasesOf(channel, terms, peers, reconcile)
  const version = keepsVersion
    ? accepted
    : chooseRelease({ plan, peers, releases, answer, accepted, floor: known.floor }, reconcile)
  const started =
    (version === accepted ? undefined : startedVersion(plan, reconcile)) ?? channel.floor
  // A change of `minorsBehind` drops a version for which a node may have been claimed.
  const floor = isLower(version, started ?? '') ? undefined : started
  const { minors, unconfirmed } = lacksRules
    ? { minors: known.minors, unconfirmed: undefined }
    : followSteps({ ...channel, version }, follower, reconcile)
  // The target's stagger has already spread the clusters.
  const stepTerms = { ...terms, spec: { ...terms.spec, staggerMs: 0 } }
  const steps = Object.values(minors ?? {})
    .flatMap(({ seen = [] }) => seen)
    .map((sighting) =>
      releaseOf(
        sighting,
        isUrgent(version, terms) ? { ...stepTerms, urgent: sighting.version } : stepTerms,
        reconcile,
      ),
    )
  const next = { ...channel, ...trimmed(channel, version), version, floor, clusterID, minors }
  const goal = { version, problem: problem?.failed === true ? problem : undefined }
  // Each reconcile would see the releases for the first time. A guard blocks the Plan.
  if (!follower.writable) return goal
  return {
    ...goal,
    channel: {
      releases,
      steps,
      withdrawnByPeers: withdrawnIn(peers),
      lacksRules,
      unconfirmed: whyUnconfirmed(version, asked, candidate) ?? unconfirmed,
    },
    ...stored({ channel: next, ...silence }, follower),
  }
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
function remembered(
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
  const next = asked.ok ? considerSighting(track, asked, stamp, channelAgreementMs) : track
  return withWithdrawn(next, asked.withdrawn ?? [], stamp)
}

/** Since when the channel has failed. */
function silenceOf(
  asked: Asked,
  { plan, state: { silentSince, silenceID } }: ChannelFollower,
  reconcile: Reconcile,
): Pick<PlanState, 'silentSince' | 'silenceID'> {
  const isSilent =
    !asked.ok &&
    (silentSince !== undefined ||
      (asked.problem.failed &&
        reconcile.timers.elapsed('channelFailing', plan.metadata.uid, BRIEF_MS)))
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
  return seen?.ok === true ? seen.value || rules.policy?.uid : undefined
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
    if (asked.ok || track.answer !== undefined)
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
  if (!asked.ok) return asked.problem.failed ? undefined : asked.problem.message
  return candidate !== undefined && isLower(candidate, version)
    ? `the channel has just returned the lower version ${toReleaseForm(candidate)}; waiting to see if that lasts`
    : undefined
}
