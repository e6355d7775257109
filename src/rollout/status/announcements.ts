/**
 * Announcements tell of what happens around a Plan's rollouts, such as a release that is coming.
 * Each is recorded once as an event, and sent once to the policy's webhooks. They are derived in
 * every reconcile, and the Plan's state lists those that were made.
 */
import { hasCause, refusesRelease } from '../../api/reasons/reasons.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import { withoutPassword } from '../../base/url.ts'
import { warningTexts } from '../guards/known-risks.ts'
import { planEvent } from '../reconcile/events.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, targetOf } from '../reconcile/rollout.ts'
import { isReached } from '../reconcile/stamps.ts'
import { areApplicationsCrashing, damageOf } from '../verdict/damage.ts'
import { type Occurrence, send } from './notifications.ts'
import type { Progress } from './progress.ts'

/** Its key must differ from those of the Plan's earlier announcements, whatever their hash. */
export interface Announcement extends Occurrence {
  /** The type of the Kubernetes event, whose reason is the notification's event. */
  readonly type: 'Normal' | 'Warning'
}

/** Each returns the announcements that apply now, whether or not they were made. */
const SOURCES: readonly ((progress: Progress, reconcile: Reconcile) => readonly Announcement[])[] =
  [upcomingReleases, withdrawnReleases, silentChannel, clusterHealth, qualifiedRelease]

/** How many keys are kept after they have stopped applying, in case they apply again. */
const KEPT_KEYS = 12

/** How long a channel may fail before that is announced. */
const SILENCE_MS = 24 * 3_600_000

/** Returns the new list for the Plan's state, or undefined when it does not change. */
export function announce(progress: Progress, reconcile: Reconcile): string[] | undefined {
  const { key: plan, ref, rules, state, stateError } = progress.rollout
  // Until the policies are listed, it is unknown who wants to be told.
  if (stateError !== undefined || reconcile.cluster.policies === undefined) return undefined
  const before = state.announced ?? []
  const current = SOURCES.flatMap((source) => source(progress, reconcile))
  const made = current.filter((announcement) => {
    if (before.includes(announcement.key)) return false
    if (reconcile.timers.keepAndCheckNew('warned', `${ref.uid} ${announcement.key}`))
      reconcile.step(`announce ${plan} ${announcement.key}`, [
        planEvent(ref, announcement.type, announcement.event, announcement.text),
      ])
    const isWanted = rules.subscribers.some(({ notify }) =>
      notify.some(({ events }) => events.includes(announcement.event)),
    )
    return !isWanted || send({ ...announcement, scope: 'plan' }, progress, reconcile)
  })
  if (made.length === 0) return undefined
  const isCurrent = (key: string): boolean =>
    current.some((announcement) => announcement.key === key)
  return [
    ...before.filter((key) => !isCurrent(key)).slice(-KEPT_KEYS),
    ...before.filter(isCurrent),
    ...made.map(({ key }) => key),
  ]
}

function upcomingReleases(
  { upcoming, rollout }: Progress,
  reconcile: Reconcile,
): readonly Announcement[] {
  return upcoming.flatMap(({ version, startsAt, reason, message }): Announcement[] => {
    const event = 'ReleaseAnnounced'
    const warnings = warningTexts(rollout, version, reconcile)
    const common = { event, text: [`release ${message}`, ...warnings].join('. Warning: ') } as const
    const about = { release: version, reason, message }
    if (startsAt !== undefined)
      return [
        { ...common, key: `${event}/${version}`, type: 'Normal', about: { ...about, startsAt } },
      ]
    // The Plan may be complete, so that nothing else says that it has stopped following its channel.
    return hasCause(reason, 'UnusablePolicy') || refusesRelease(reason)
      ? [{ ...common, key: `${event}/${version}/${reason}`, type: 'Warning', about }]
      : []
  })
}

function withdrawnReleases({ rollout, counts }: Progress): readonly Announcement[] {
  const { releases = [], steps = [] } = rollout.channel ?? {}
  // Of the intermediate versions, only the one in use matters.
  const all = [...releases, ...steps.filter(({ version }) => version === rollout.version)]
  return all.flatMap(({ version, withdrawnAt }): Announcement[] => {
    // The time is part of the key, and each reconcile takes a new one until it is stored.
    if (withdrawnAt === undefined || !isWithdrawalStored(rollout, withdrawnAt)) return []
    const effect =
      version === rollout.version
        ? `${counts.done} of ${counts.selected} nodes have it; no more upgrades to it start, ` +
          'and no node is downgraded'
        : version === targetOf(rollout)
          ? 'no more upgrades toward it start, and no node is downgraded'
          : `the Plan's version is ${toReleaseForm(targetOf(rollout))}`
    const release = toReleaseForm(version)
    const text = `the channel has withdrawn release ${release}; ${effect}`
    const event = 'ReleaseWithdrawn'
    const key = `${event}/${version}/${withdrawnAt}`
    return [{ key, event, type: 'Warning', text, about: { release, message: text } }]
  })
}

function isWithdrawalStored({ state: { channel } }: Rollout, at: number): boolean {
  const tracks = [channel, ...Object.values(channel?.minors ?? {})]
  return tracks.some((track) => track?.seen?.some(({ withdrawnAt }) => withdrawnAt === at))
}

function silentChannel({ rollout }: Progress, reconcile: Reconcile): readonly Announcement[] {
  const { plan, state, newState, versionProblem } = rollout
  // The stored stamp is outdated when the clock has just been set.
  const { silentSince: since, silenceID } = newState ?? state
  if (since === undefined || versionProblem?.failed !== true) return []
  if (!isReached(since + SILENCE_MS, reconcile)) return []
  const { message } = versionProblem
  const text =
    `channel ${withoutPassword(plan.spec.channel ?? '')} has not returned a release since ` +
    `${formatTime(since)}: ${message}`
  const event = 'ChannelSilent'
  return [{ key: `${event}/${silenceID}`, event, type: 'Warning', text, about: { message } }]
}

/** The cluster has recovered only when no damage of any kind is left. */
function clusterHealth({ rollout }: Progress, reconcile: Reconcile): readonly Announcement[] {
  const all = [componentHealth(rollout), applicationHealth(rollout, reconcile)].filter(
    (announcement) => announcement !== undefined,
  )
  const alarms = all.filter(({ event }) => event === 'ClusterDegraded')
  return alarms.length > 0 ? alarms : all
}

function componentHealth({ state: { health } }: Rollout): Announcement | undefined {
  if (health?.degradedAt === undefined) return undefined
  const episode = String(health.degradedAt)
  return health.state === 'Degraded'
    ? degraded(episode, health.target, health.message)
    : recovered(episode, health.target)
}

/** No time is stored for crashes, so their episodes are numbered by the earlier announcements. */
function applicationHealth(
  { plan, state }: Rollout,
  { rollouts }: Reconcile,
): Announcement | undefined {
  const { latestVersion: version, workloads } = plan.status
  if (workloads !== 'Protect') return undefined
  const { announced = [] } = state
  const series = `crashes/${version}/`
  const ended = `ClusterRecovered/${series}`
  const last = announced.findLast((key) => key.startsWith(ended))?.slice(ended.length) ?? 0
  const episode = `${series}${Number(last) + 1}`
  const plans = [...rollouts.values()].map((other) => other.plan)
  const crashes = damageOf(plans).find(({ to }) => to === 'Applications')
  if (crashes?.plans.includes(plan)) return degraded(episode, version, crashes.message)
  const hasRecovered =
    announced.includes(`ClusterDegraded/${episode}`) && !areApplicationsCrashing(plans)
  return hasRecovered ? recovered(episode, version) : undefined
}

function degraded(episode: string, version: string, message: string | undefined): Announcement {
  const event = 'ClusterDegraded'
  const release = toReleaseForm(version)
  const text = `the cluster is degraded with version ${release}: ${message}`
  const about = { release, message: message || text }
  return { key: `${event}/${episode}`, event, type: 'Warning', text, about }
}

function recovered(episode: string, version: string): Announcement {
  const event = 'ClusterRecovered'
  const release = toReleaseForm(version)
  const text = `the cluster has recovered with version ${release}`
  const about = { release, message: text }
  return { key: `${event}/${episode}`, event, type: 'Normal', text, about }
}

function qualifiedRelease({ rollout }: Progress): readonly Announcement[] {
  const { qualified, health } = rollout.state
  const last = qualified?.at(-1)
  if (last === undefined) return []
  const release = toReleaseForm(last.version)
  const text =
    `version ${release} is qualified: the cluster has been healthy since ` +
    `${formatTime(last.healthySince)}${health?.refused ? `, but ${health.message}` : ''}`
  const event = 'ReleaseQualified'
  const key = `${event}/${last.version}/${last.qualifiedAt}`
  return [{ key, event, type: 'Normal', text, about: { release, message: text } }]
}
