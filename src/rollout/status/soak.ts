/**
 * The soak of a version under the policy's `release.soak`: its clock, and why a complete Plan is not
 * Ready. `health/states.ts` has its states.
 */
import { toReleaseForm } from '../../api/releases/version.ts'
import type { HealthState, PlanState } from '../../api/state/plan-state.ts'
import { formatTime } from '../../base/clock.ts'
import type { HealthResult } from '../health/cluster-health.ts'
import { isPending } from '../health/read-add-ons.ts'
import { nextSoak, OVERDUE_MS, type Soak } from '../health/states.ts'
import { hasQualified, soakOf, storedSoak } from '../health/stored-soak.ts'
import { unattributed } from '../health/verdict.ts'
import { whyBlocked } from '../policy/rules.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { correctedStamp, isReached, stampNow } from '../reconcile/stamps.ts'
import type { Progress } from './progress.ts'
import { MAX_QUALIFIED, rejectionOf, withRevocations } from './qualified.ts'

type RunningSoak = Extract<Soak, { is: 'Soaking' | 'Overdue' }>

const isRunning = (soak: Soak): soak is RunningSoak =>
  soak.is === 'Soaking' || soak.is === 'Overdue'

/** How often a leader records that it is watching. Twice as long without a record is a gap. */
const recordingMs = (soakMs: number): number => Math.min(Math.max(soakMs / 8, 60_000), 900_000)

export const isFinished = ({ rollout, counts, applying, awaitingLabel }: Progress): boolean =>
  counts.selected > 0 &&
  counts.done === counts.selected &&
  awaitingLabel.length === 0 &&
  applying.length === 0 &&
  rollout.stepping === undefined &&
  rollout.invalid === undefined

/** A soak belongs to a version, so it continues when a node joins or only the hash changes. */
export function advanceSoak(
  progress: Progress,
  watch: HealthState,
  health: HealthResult,
  reconcile: Reconcile,
): Pick<PlanState, 'soak' | 'qualified'> {
  const { rollout } = progress
  const { state, version } = rollout
  const { soakMs } = rollout.rules.release
  // Without a permission, the other checks have to do.
  const isBlindOnly =
    watch.state === 'Unknown' && !!watch.refused && unattributed(health).length === 0
  const isHealthy = (watch.state === 'Healthy' || isBlindOnly) && rollout.selected.size > 0
  const isObserved = !isPending(health.addOns)
  const isSettled = isObserved && health.components.every((other) => other.is !== 'Settling')
  const isSound = isHealthy && isSettled
  if (soakMs === undefined)
    return { qualified: withRevocations(state.qualified, rollout, watch, isSound, reconcile) }
  const before = currentSoak(progress)
  const soak = nextSoak(
    isRunning(before) ? withClock(before, soakMs, isObserved, rollout, reconcile) : before,
    {
      now: stampNow(reconcile),
      soakMs,
      isComplete: isFinished(progress),
      isHealthy,
      mayQualify: isSettled && rejectionOf(rollout, version) === undefined,
    },
  )
  let { qualified } = state
  if (soak.is === 'Qualified' && isRunning(before)) {
    const { healthySince, qualifiedAt } = soak
    const earlier = (qualified ?? []).filter((entry) => entry.version !== version)
    const entry = { version, from: watch.from, healthySince, qualifiedAt }
    qualified = [...earlier, entry].slice(-MAX_QUALIFIED)
  }
  const isConfirmed = isSound && hasQualified(soakOf(state, watch.target))
  return {
    soak: storedSoak(soak, rollout, state.soak),
    qualified: withRevocations(qualified, rollout, watch, isConfirmed, reconcile),
  }
}

/** The version that was qualified last needs no second soak, unless it was revoked. */
function currentSoak(progress: Progress): Soak {
  const { state, version } = progress.rollout
  const soak = soakOf(state, version)
  const last = state.qualified?.at(-1)
  if (hasQualified(soak) && last?.version === version && last.revoked === 'RolledBack')
    return { is: 'WaitingForNodes' }
  if (soak.is !== 'WaitingForNodes' || !isFinished(progress)) return soak
  return last?.version === version && last.revoked === undefined
    ? { is: 'Qualified', healthySince: last.healthySince, qualifiedAt: last.qualifiedAt }
    : soak
}

/** Extends the soak by a time in which no controller watched, and requests a reconcile at its end. */
function withClock(
  soak: RunningSoak,
  soakMs: number,
  isObserved: boolean,
  { key }: Rollout,
  reconcile: Reconcile,
): RunningSoak {
  const now = stampNow(reconcile)
  const healthySince = correctedStamp(soak.healthySince, reconcile)
  const checkedAt = correctedStamp(soak.checkedAt, reconcile)
  if (!isObserved) return { ...soak, healthySince, checkedAt }
  const watchedMs = reconcile.now.mono - reconcile.timers.keepAndGetStart('watching', key).mono
  const gapMs = Math.floor(now - watchedMs - checkedAt)
  if (gapMs > 2 * recordingMs(soakMs))
    return { ...soak, healthySince: healthySince + gapMs, checkedAt: now }
  const end = healthySince + soakMs
  // A soak may be overdue for long, so it then records only gaps.
  const isOverdue = isReached(end, reconcile) && isReached(end + OVERDUE_MS, reconcile)
  const isDue = !isOverdue && now - checkedAt >= recordingMs(soakMs)
  return { ...soak, healthySince, checkedAt: isDue ? now : checkedAt }
}

/** When the Plan's version is qualified if all goes well, as a stamp. */
export function soakEnd(rollout: Rollout): number | undefined {
  const soak = soakOf(rollout.state, rollout.version)
  const { soakMs } = rollout.rules.release
  if (soakMs === undefined || !isRunning(soak)) return undefined
  return rejectionOf(rollout, rollout.version) === undefined
    ? soak.healthySince + soakMs
    : undefined
}

/** A soak that has begun continues to count while the policy cannot be read. */
export const hasSoak = ({ rules, state }: Rollout): boolean =>
  rules.release.soakMs !== undefined || (rules.problem !== undefined && state.soak !== undefined)

export interface Unready {
  readonly reason: string
  readonly message: string
  /** Waiting does not help. */
  readonly isStuck: boolean
}

/** Why a Plan that is complete is not Ready. */
export function unreadyOf(rollout: Rollout): Unready | undefined {
  if (!hasSoak(rollout) || rollout.selected.size === 0) return undefined
  const { health } = rollout.state
  const rejection = rejectionOf(rollout, rollout.version)
  const release = `version ${toReleaseForm(rollout.version)}`
  const stuck = (reason: string, message: string): Unready => ({ reason, message, isStuck: true })
  if (rejection === 'ReleaseWithdrawn')
    return stuck('ReleaseWithdrawn', `the channel has withdrawn ${release}`)
  if (rejection === 'ReleaseBlocked')
    return stuck('ReleaseBlocked', `${release} ${whyBlocked(rollout.rules, rollout.version)}`)
  if (health?.state === 'Degraded')
    return stuck('ClusterDegraded', `the cluster is degraded: ${health.message}`)
  if (hasQualified(soakOf(rollout.state, rollout.version))) return undefined
  const { problem } = rollout.rules
  const end = problem === undefined ? soakEnd(rollout) : undefined
  const why = (problem ?? health)?.message
  const message =
    end === undefined
      ? `${release} is not qualified yet${why === undefined ? '' : `: ${why}`}`
      : `${release} is qualified at ${formatTime(end)} if the cluster stays healthy`
  return { reason: 'ReleaseSoaking', message, isStuck: false }
}
