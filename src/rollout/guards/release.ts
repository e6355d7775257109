/** Keeps a Plan from installing a release that is withdrawn, blocked, or not old enough. */
import { isBlocked } from '../../api/policy/release.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import { startedVersion } from '../plans/peers.ts'
import { isRolledBack, whyBlocked } from '../policy/rules.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { findRelease, isWithdrawn, type Rollout, wouldInstall } from '../reconcile/rollout.ts'
import { wallOf } from '../reconcile/stamps.ts'
import type { PlanGuard } from './guard.ts'

/** The current step, and the target if that is another version. */
const versionsOf = ({ version, stepping }: Rollout): readonly string[] =>
  version === '' ? [] : [version, ...(stepping === undefined ? [] : [stepping.target])]

/** An operator has chosen the target of a rollback, as with `spec.version`. */
const chosenByChannel = (rollout: Rollout): readonly string[] =>
  rollout.rollingBack === undefined ? versionsOf(rollout) : []

export const hasStartedVersion = (rollout: Rollout, reconcile: Reconcile): boolean =>
  startedVersion(rollout.plan, reconcile) === rollout.version

export const requireReleaseNotWithdrawn: PlanGuard = (rollout) => {
  const version = chosenByChannel(rollout).find((target) => isWithdrawn(rollout, target))
  if (version === undefined || !wouldInstall(rollout)) return undefined
  return blocker(
    'ReleaseWithdrawn',
    `the channel has withdrawn version ${toReleaseForm(version)}, so no more nodes are upgraded to it; ` +
      'wait for the next release, or set spec.version to choose one',
  )
}

export const requireReleaseNotBlocked: PlanGuard = (rollout) => {
  const { rules, ref, key } = rollout
  const policy = `RolloutPolicy/${ref.namespace}/${rules.policy?.name}`
  const version = versionsOf(rollout).find((target) => isBlocked(rules.release, target))
  if (version === undefined || !wouldInstall(rollout)) return undefined
  return blocker(
    'ReleaseBlocked',
    `version ${toReleaseForm(version)} ${whyBlocked(rules, version)}`,
    { blockedBy: isRolledBack(rules, version) ? `Plan/${key}` : policy },
  )
}

/**
 * A Plan normally stays at its earlier version while a release waits. This blocks a Plan that has
 * none, such as a new one.
 */
export const requireReleaseOldEnough: PlanGuard = (rollout, reconcile) => {
  const waiting = chosenByChannel(rollout)
    .map((target) => findRelease(rollout, target))
    .findLast((release) => release?.dueAt !== undefined)
  if (waiting?.dueAt === undefined) return undefined
  const { version, firstSeen, dueAt } = waiting
  if (!wouldInstall(rollout) || hasStartedVersion(rollout, reconcile)) return undefined
  return blocker(
    'ReleasePending',
    `version ${toReleaseForm(version)} is not old enough until ${formatTime(dueAt)}; a channel gives no ` +
      `release dates, so its age counts from when this cluster first saw it, at ${formatTime(firstSeen)}`,
    { retryAt: wallOf(dueAt, reconcile) },
  )
}

/** The first node does not start while the channel may be withdrawing the release. */
export const requireReleaseConfirmed: PlanGuard = (rollout, reconcile) => {
  const unconfirmed =
    chosenByChannel(rollout).length === 0 ? undefined : rollout.channel?.unconfirmed
  return unconfirmed === undefined ||
    !wouldInstall(rollout) ||
    hasStartedVersion(rollout, reconcile)
    ? undefined
    : blocker('ReleasePending', unconfirmed, { endedBy: 'cluster' })
}
