/** `status.upcoming`: the releases that wait under a policy's `release`, and when each starts. */
import type { UpcomingRelease } from '../../api/plan/status.ts'
import { hasReleaseRules } from '../../api/policy/release.ts'
import { type Blocker, traitsOf } from '../../api/reasons/reasons.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import { cachedByObject, getOrSet } from '../../base/cached.ts'
import { formatTime } from '../../base/clock.ts'
import { refusalOf } from '../guards/refusal.ts'
import { hasStartedVersion } from '../guards/release.ts'
import { leadOf, openingsFor } from '../guards/windows.ts'
import { isLower } from '../plans/sightings.ts'
import { firstLongEnoughOpening, type Open } from '../policy/openings.ts'
import { isRolledBack } from '../policy/rules.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Release, type Rollout, targetOf, wouldInstall } from '../reconcile/rollout.ts'
import { wallOf } from '../reconcile/stamps.ts'

/** Longest list in the status. */
const MAX_UPCOMING = 5

type Outlook = Pick<UpcomingRelease, 'reason' | 'startsAt'> & { readonly text: string }

/** Oldest first. */
export function upcomingOf(rollout: Rollout, reconcile: Reconcile): readonly UpcomingRelease[] {
  const { channel, rules } = rollout
  if (channel === undefined || !(channel.lacksRules || hasReleaseRules(rules.release))) return []
  const target = targetOf(rollout)
  const position = channel.releases.findIndex(({ version }) => version === target)
  const isToStart =
    rollout.hash !== '' && wouldInstall(rollout) && !hasStartedVersion(rollout, reconcile)
  const waiting = channel.releases
    .slice(Math.max(0, isToStart ? position : position + 1))
    .filter(({ withdrawnAt }) => withdrawnAt === undefined)
    .filter(({ version }) => !isLower(version, rules.rollback?.from.text ?? ''))
  // Only the next release meets the nodes as they are now.
  let isNext = isToStart || !wouldInstall(rollout)
  const all = waiting.flatMap((release, index) => {
    const planned = outlookOf(release, waiting.slice(index + 1), rollout, reconcile)
    const starts = planned === undefined || planned.startsAt !== undefined
    const refusal = starts && isNext ? refusalOf(rollout, release.version, reconcile) : undefined
    if (starts && refusal === undefined) isNext = false
    const outlook = refusal === undefined ? planned : stoppedBy(refusal)
    if (outlook === undefined) return []
    const { text, ...rest } = outlook
    const [version, firstSeen] = [toReleaseForm(release.version), formatTime(release.firstSeen)]
    return { version, firstSeen, ...rest, message: `${version} first seen ${firstSeen}; ${text}` }
  })
  // The next release matters most, and the newest is the one that `drover start` starts.
  return all.toSpliced(MAX_UPCOMING - 1, Math.max(0, all.length - MAX_UPCOMING))
}

const stoppedBy = ({ reason, message }: Blocker): Outlook => ({
  reason,
  text: `does not start: ${message}`,
})

const notBefore = ({ dueAt = 0, soakEndsAt = 0 }: Release): number => Math.max(dueAt, soakEndsAt)

/** Undefined for a release that has nothing to wait for but its turn. */
function outlookOf(
  release: Release,
  newer: readonly Release[],
  rollout: Rollout,
  reconcile: Reconcile,
): Outlook | undefined {
  const { rules, state, channel } = rollout
  if (isRolledBack(rules, release.version))
    return { reason: 'ReleaseBlocked', text: 'skipped, because it was rolled back' }
  if (release.blocked)
    return { reason: 'ReleaseBlocked', text: `blocked by RolloutPolicy ${rules.policy?.name}` }
  if (channel?.lacksRules === true && rules.problem === undefined)
    return {
      reason: 'PolicyGone',
      text:
        `does not start because RolloutPolicy ${state.policy?.name} was removed; restore it, or ` +
        'set annotation drover.io/policy=none on the Plan to continue without a policy',
    }
  const isNewer = release.version !== targetOf(rollout)
  const stop = reconcile
    .report(rollout.key)
    .blockers.find(
      ({ reason, endedBy }) => endedBy === 'person' && !(isNewer && endsWithNewerRelease(reason)),
    )
  if (stop !== undefined) return stoppedBy(stop)
  // Maintenance windows go by the controller's own clock, and the status by the API server's.
  const { wall, skew = 0 } = reconcile.now
  const earliest = notBefore(release)
  const fromMs = earliest === 0 ? wall : Math.max(wallOf(earliest, reconcile), wall)
  const opensAt = firstClaimFrom(fromMs, release, rollout, wall)
  if (opensAt === undefined)
    return { reason: 'OutsideWindow', text: 'no future maintenance window was found' }
  if (earliest === 0 && opensAt <= wall) return undefined
  const startsAt = opensAt + skew
  const instead = newer.findLast((other) => !other.blocked && notBefore(other) <= startsAt)
  if (instead !== undefined)
    return { reason: 'Superseded', text: `skipped in favor of ${toReleaseForm(instead.version)}` }
  const isSoak = earliest > 0 && earliest === release.soakEndsAt
  // A wait that is about to end has no time, which would change with every reconcile.
  const at = formatTime(opensAt <= wall ? earliest : startsAt)
  return {
    reason: isSoak ? 'ReleaseSoaking' : earliest > 0 ? 'ReleasePending' : 'OutsideWindow',
    startsAt: at,
    text: `starts ${at}${isSoak ? ', after the soak of the current version' : ''}`,
  }
}

function endsWithNewerRelease(reason: string): boolean {
  const release = traitsOf(reason)?.release
  return release === 'Refused' || release === 'Stopped'
}

/** Searching a calendar is slow, and each reconcile asks about the same future times. */
const openingsAhead = cachedByObject((_plan: Rollout['plan']) =>
  cachedByObject((_rules: Rollout['rules']) => new Map<string, Open | undefined>()),
)

/** When a node can first be claimed for the release, at or after that time. */
function firstClaimFrom(
  fromMs: number,
  { version }: Release,
  rollout: Rollout,
  nowMs: number,
): number | undefined {
  const isTarget = version === targetOf(rollout)
  const openings = openingsFor({ ...rollout, urgent: isTarget && rollout.urgent })
  if (openings === undefined) return fromMs
  const leadMs = leadOf(rollout)
  const search = () => firstLongEnoughOpening(openings, fromMs, leadMs)
  const ahead = openingsAhead(rollout.plan)(rollout.rules)
  return (fromMs === nowMs ? search() : getOrSet(ahead, `${fromMs} ${leadMs}`, search))?.at
}
