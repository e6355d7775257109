/** The versions that a Plan has qualified, and the stored facts that revoke them. */
import type { QualifiedVersion } from '../../api/plan/status.ts'
import { isBlocked } from '../../api/policy/release.ts'
import { toReleaseForm } from '../../api/releases/version.ts'
import type { HealthState, PlanState } from '../../api/state/plan-state.ts'
import { formatTime } from '../../base/clock.ts'
import { isDegradedByTarget } from '../health/blame.ts'
import { nextRevocation, type RevocationFacts } from '../health/states.ts'
import { addOnWatchersOf, kubernetesPlansOf } from '../health/watch.ts'
import { isLower } from '../plans/sightings.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { findRelease, isWithdrawn, type Rollout } from '../reconcile/rollout.ts'

export const MAX_QUALIFIED = 10

const MAX_WITHDRAWN = 20

/**
 * A pin or another URL makes a Plan forget its channel, but not these. A version leaves the list
 * when the Plan's channel offers it again.
 */
function withdrawnVersions(rollout: Rollout): readonly string[] {
  const { withdrawn = [], qualified = [] } = rollout.state
  const known = [
    ...qualified.flatMap(({ version, revoked }) => (revoked === 'ReleaseWithdrawn' ? version : [])),
    ...(rollout.channel?.releases ?? []).map(({ version }) => version),
  ]
  return [...new Set([...withdrawn, ...known])].filter(
    (version) => findRelease(rollout, version) === undefined || isWithdrawn(rollout, version),
  )
}

export function rejectionOf(rollout: Rollout, version: string): RevocationFacts['rejection'] {
  if (isWithdrawn(rollout, version) || withdrawnVersions(rollout).includes(version))
    return 'ReleaseWithdrawn'
  return isBlocked(rollout.rules.release, version) ? 'ReleaseBlocked' : undefined
}

/** `withdrawn` in the Plan's state, if it changes. It keeps the highest versions. */
export function withdrawnToStore(rollout: Rollout): PlanState['withdrawn'] {
  const { withdrawn, soak } = rollout.state
  if ((withdrawn ?? soak ?? rollout.rules.release.soakMs) === undefined) return undefined
  const next = withdrawnVersions(rollout)
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .slice(-MAX_WITHDRAWN)
  return next.join() === (withdrawn ?? []).join() ? undefined : next
}

/** @param isConfirmed see `RevocationFacts`; about the watch's target */
export function withRevocations(
  qualified: PlanState['qualified'],
  rollout: Rollout,
  watch: HealthState,
  isConfirmed: boolean,
  reconcile: Reconcile,
): PlanState['qualified'] {
  const { target } = watch
  // What the servers' Plan breaks with a newer version also shows in the agents' Plan.
  const isOvertaken =
    rollout.kubernetesUpgrade &&
    kubernetesPlansOf(reconcile).some((other) => isLower(target, other.state.health?.target ?? ''))
  const compared = (version: string): RevocationFacts['target'] => {
    if (isLower(target, version)) return 'Older'
    return version === target && !isOvertaken ? 'Same' : 'Newer'
  }
  const plans = addOnWatchersOf(reconcile).map((watcher) => watcher.rollout.state)
  return qualified?.map((entry) => ({
    ...entry,
    revoked: nextRevocation(entry.revoked, {
      rejection: rejectionOf(rollout, entry.version),
      target: compared(entry.version),
      isDegraded: isDegradedByTarget(watch, plans),
      isConfirmed,
    }),
  }))
}

/** `blocked` in the Plan's state, if it changes. */
export function blockedToStore({ rules, state }: Rollout): PlanState['blocked'] {
  const block = rules.release.soakMs === undefined ? [] : [...rules.release.block]
  return rules.problem || block.join() === (state.blocked ?? []).join() ? undefined : block
}

/** `status.qualified`. The Plan's state is its source, because other writers drop the field. */
export function qualifiedStatus({ state, stateError, plan }: Rollout): readonly QualifiedVersion[] {
  if (stateError !== undefined) return plan.status.qualified ?? []
  return (state.qualified ?? []).map(({ version, from, healthySince, qualifiedAt, revoked }) => ({
    version: toReleaseForm(version),
    ...(from === undefined ? {} : { from }),
    healthySince: formatTime(healthySince),
    qualifiedAt: formatTime(qualifiedAt),
    ...(revoked === undefined ? {} : { revoked }),
  }))
}
