/**
 * The soak of a version under the policy's `release.soak`: its clock, `status.qualified`, and why
 * a complete Plan is not Ready.
 */
import type { HealthState, PlanState } from '../../api/memory.ts'
import type { QualifiedVersion } from '../../api/plan.ts'
import { isBlocked } from '../../api/release.ts'
import { toReleaseForm } from '../../api/version.ts'
import { formatTime } from '../../base/clock.ts'
import { type Look, upgradesOf } from '../guards/health.ts'
import { isLower } from '../plans/sightings.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { isWithdrawn, type Rollout } from '../reconcile/rollout.ts'
import { hasCome, stampNow, steadied } from '../reconcile/stamps.ts'
import { MAX_LISTED } from './baseline.ts'
import type { Progress } from './progress.ts'

type Soak = NonNullable<PlanState['soak']>

const MAX_QUALIFIED = 10

/** How long a soak that has run its time holds newer releases while it cannot end. */
const OVERDUE_MS = 3_600_000

/** How often a leader records that it is watching. Twice as long without a record is a gap. */
const recordingMs = (soakMs: number): number => Math.min(Math.max(soakMs / 8, 60_000), 900_000)

export const isFinished = ({ rollout, counts, applying }: Progress): boolean =>
  counts.selected > 0 &&
  counts.done === counts.selected &&
  applying.length === 0 &&
  rollout.stepping === undefined &&
  rollout.invalid === undefined

function rejectionOf(rollout: Rollout, version: string): string | undefined {
  if (isWithdrawn(rollout, version)) return 'ReleaseWithdrawn'
  return isBlocked(rollout.rules.release, version) ? 'ReleaseBlocked' : undefined
}

const isRejected = (rollout: Rollout): boolean =>
  rejectionOf(rollout, rollout.version) !== undefined

/**
 * Marks the qualified versions that have turned out to be bad. Once the cluster has left a version,
 * its mark stays, because the next ring must not take it while this one is installing the fix.
 */
export const withRevocations = (
  qualified: PlanState['qualified'],
  rollout: Rollout,
  { target, state }: HealthState,
  reconcile: Reconcile,
): PlanState['qualified'] =>
  qualified?.map((one) => {
    const degraded = state === 'Degraded' ? 'ClusterDegraded' : undefined
    // What the servers' Plan breaks with a newer version also shows in the agents' Plan.
    const isLeft =
      one.version !== target ||
      upgradesOf(rollout, reconcile).some((other) =>
        isLower(target, other.state.health?.target ?? ''),
      )
    const earlier = isLower(target, one.version) ? 'RolledBack' : one.revoked
    const revoked = rejectionOf(rollout, one.version) ?? (isLeft ? earlier : degraded)
    return { ...one, revoked }
  })

/**
 * A soak belongs to a version, so it continues when a node joins or only the hash changes. That of
 * the last version stays until the next one is complete.
 */
export function advanceSoak(
  progress: Progress,
  health: HealthState,
  { addOns, findings }: Look,
  reconcile: Reconcile,
): Pick<PlanState, 'soak' | 'qualified'> {
  const { rollout } = progress
  const { state, version, hash, key } = rollout
  const { soakMs } = rollout.rules.release
  if (soakMs === undefined) return {}
  const now = stampNow(reconcile)
  // Without the permission, the other checks have to do.
  const isWell = health.state === 'Healthy' || (health.state === 'Unknown' && !!health.refused)
  if (state.soak?.version !== version)
    return isFinished(progress) ? { soak: beginSoak(rollout, health, isWell, reconcile) } : {}
  const offline = state.soak.offline?.filter((name) => reconcile.nodeNamed(name)?.ready !== 'True')
  const soak: Soak = { ...state.soak, hash, offline, overdue: undefined }
  if (!isWell || rollout.selected.size === 0)
    return { soak: { ...soak, healthySince: undefined, checkedAt: undefined } }
  if (soak.healthySince === undefined)
    return { soak: { ...soak, healthySince: now, checkedAt: now } }
  if (soak.qualifiedAt !== undefined) return { soak }
  let healthySince = steadied(soak.healthySince, reconcile)
  let checkedAt = steadied(soak.checkedAt ?? soak.healthySince, reconcile)
  if (addOns.is === 'awaited' || addOns.is === 'failed')
    return { soak: { ...state.soak, healthySince, checkedAt } }
  const watchedMs = reconcile.now.mono - reconcile.timers.since('watching', key).mono
  const gapMs = Math.floor(now - watchedMs - checkedAt)
  const hasGap = gapMs > 2 * recordingMs(soakMs)
  if (hasGap) healthySince += gapMs
  if (hasGap || now - checkedAt >= recordingMs(soakMs)) checkedAt = now
  const running = { ...soak, healthySince, checkedAt }
  const end = healthySince + soakMs
  if (!hasCome(end, reconcile)) return { soak: running }
  if (findings.length > 0 || !isFinished(progress) || isRejected(rollout)) {
    const overdue = hasCome(end + OVERDUE_MS, reconcile)
    // A soak may be overdue for long, so it records only gaps, each of which must count once.
    const { checkedAt: last } = hasGap ? running : state.soak
    return { soak: overdue ? { ...running, checkedAt: last, overdue } : running }
  }
  const entry = { version, from: health.from, healthySince, qualifiedAt: now }
  const earlier = (state.qualified ?? []).filter((one) => one.version !== version)
  return {
    soak: { ...running, qualifiedAt: now },
    qualified: [...earlier, entry].slice(-MAX_QUALIFIED),
  }
}

function beginSoak(
  { version, hash, state, selected, plan }: Rollout,
  { from }: HealthState,
  isWell: boolean,
  reconcile: Reconcile,
): Soak {
  const now = stampNow(reconcile)
  // A node that the Plan has upgraded was Ready then.
  const others = reconcile.servers.filter(({ name }) => !selected.has(name))
  const hasUpgraded = from !== undefined || plan.status.applying.length > 0
  const offline = [...others, ...(hasUpgraded ? [] : selected.values())]
    .filter(({ ready }) => ready !== 'True')
    .slice(0, MAX_LISTED)
    .map(({ name }) => name)
  const last = state.qualified?.at(-1)
  return {
    hash,
    version,
    ...(isWell ? { healthySince: now, checkedAt: now } : {}),
    ...(offline.length === 0 ? {} : { offline }),
    ...(last?.version === version ? { qualifiedAt: last.qualifiedAt } : {}),
  }
}

/** When the Plan's version is qualified if all goes well, as a stamp. */
export function soakEnd(rollout: Rollout): number | undefined {
  const { soak } = rollout.state
  const { soakMs } = rollout.rules.release
  if (soakMs === undefined || soak?.version !== rollout.version || isRejected(rollout))
    return undefined
  return soak.healthySince === undefined || soak.qualifiedAt !== undefined
    ? undefined
    : soak.healthySince + soakMs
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
  const { soak, health } = rollout.state
  const release = `version ${toReleaseForm(rollout.version)}`
  const stuck = (reason: string, message: string): Unready => ({ reason, message, isStuck: true })
  if (isWithdrawn(rollout, rollout.version))
    return stuck('ReleaseWithdrawn', `the channel has withdrawn ${release}`)
  if (isBlocked(rollout.rules.release, rollout.version))
    return stuck('ReleaseBlocked', `${release} is listed in the RolloutPolicy's spec.release.block`)
  if (health?.state === 'Degraded')
    return stuck('ClusterDegraded', `the cluster is degraded: ${health.message}`)
  if (soak?.version === rollout.version && soak.qualifiedAt !== undefined) return undefined
  const { problem } = rollout.rules
  const end = problem === undefined ? soakEnd(rollout) : undefined
  const why = (problem ?? health)?.message
  const message =
    end === undefined
      ? `${release} is not qualified yet${why === undefined ? '' : `: ${why}`}`
      : `${release} is qualified at ${formatTime(end)} if the cluster stays healthy`
  return { reason: 'ReleaseSoaking', message, isStuck: false }
}

/** The persisted state's `blocked`, if it changes. */
export function rememberBlocked({ rules, state }: Rollout): PlanState['blocked'] {
  const block = rules.release.soakMs === undefined ? [] : [...rules.release.block]
  return rules.problem || block.join() === (state.blocked ?? []).join() ? undefined : block
}

/** `status.qualified`. The persisted state is its source, because other writers drop the field. */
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
