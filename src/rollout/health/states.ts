/**
 * The states of the cluster's components and of a version's soak, with all their transitions. The
 * other files collect the facts for them, and store the results.
 *
 * A component is a node, a static pod, a chart's Job, a workload or a PlanEnd gate:
 *
 *   (rollout begins) → AlreadyDown  it has a fault that no earlier rollout caused
 *   Up               → Settling     it has a fault
 *   Settling         → Up           the fault has ended, and has not kept returning
 *   Settling         → Down         the fault has outlasted its deadline, or keeps returning
 *   Down             → Up           it has worked for the recovery time
 *   Settling, Down   → AlreadyDown  as for Up, but its fault from before remains
 *   AlreadyDown      → Up           it has worked for two minutes, or longer if it kept crashing
 *   AlreadyDown      → Settling     it is worse than before
 *
 * The cluster is degraded while a component is Down. A soak:
 *
 *   WaitingForNodes  → Soaking      the Plan is complete
 *   WaitingForNodes  → Interrupted  the same, but the cluster is not healthy
 *   Soaking, Overdue → Interrupted  the cluster is degraded, or its health is unknown
 *   Interrupted      → Soaking      it is healthy; the time starts again
 *   Soaking, Overdue → Qualified    the time has passed, and nothing is Settling
 *   Soaking          → Overdue      it has been unable to end for an hour
 *   Qualified        → Failing      the cluster is degraded, or its health is unknown
 *   Failing          → Qualified    it is healthy
 *
 * A soak is WaitingForNodes again with another version, and after a rollback. It resumes as
 * Qualified if its version was qualified last and is not revoked (`currentSoak` in status/soak.ts).
 *
 * A qualified version outlasts its soak, and may be revoked: see `nextRevocation`.
 */

/** Why a fault is expected. Its deadline starts when that reason ends. */
export type Explanation = 'NodeInProgress' | 'WaitingForServers'

export type ComponentState =
  | { readonly is: 'Up' }
  | { readonly is: 'AlreadyDown' }
  | { readonly is: 'Settling'; readonly reason: Explanation }
  | {
      readonly is: 'Settling'
      readonly reason: 'Unavailable' | 'Flapping' | 'AwaitingCharts'
      /** As a stamp. */
      readonly deadline: number
    }
  | {
      readonly is: 'Down'
      readonly reason: 'Unavailable' | 'Flapping' | 'Recovering' | 'Unobserved'
    }

/** `AsBefore`: no worse than in the baseline. `Unfinished`: a Job, a rolling update or a gate. */
export type Extent = 'AsBefore' | 'Unfinished' | 'Partial' | 'Outage'

export type Component = ComponentState & {
  readonly id: string
  readonly message: string
  /** Of its fault, if it has one now. */
  readonly extent?: Extent | undefined
}

/** Settling is not stored, so a new leader starts its deadline again. */
export type StoredState = 'Up' | 'AlreadyDown' | 'Down'

export type Evidence =
  | { readonly is: 'Unobserved' }
  /** Nothing is wrong that counts. `isFlawless` is false while its fault from before remains. */
  | { readonly is: 'Working'; readonly hasLasted: boolean; readonly isFlawless: boolean }
  | { readonly is: 'Explained'; readonly by: Explanation }
  | {
      readonly is: 'Unavailable' | 'Flapping'
      readonly deadline: number
      readonly hasLasted: boolean
    }

export function nextComponentState(before: StoredState, evidence: Evidence): ComponentState {
  switch (evidence.is) {
    case 'Unobserved':
      return before === 'Down' ? { is: 'Down', reason: 'Unobserved' } : { is: before }
    case 'Working':
      if (before === 'Down' && !evidence.hasLasted) return { is: 'Down', reason: 'Recovering' }
      if (!evidence.isFlawless) return { is: 'AlreadyDown' }
      return { is: before === 'AlreadyDown' && !evidence.hasLasted ? 'AlreadyDown' : 'Up' }
    case 'Explained':
      return before === 'Down'
        ? { is: 'Down', reason: 'Unavailable' }
        : { is: 'Settling', reason: evidence.by }
    case 'Unavailable':
    case 'Flapping':
      return before === 'Down' || evidence.hasLasted
        ? { is: 'Down', reason: evidence.is }
        : { is: 'Settling', reason: evidence.is, deadline: evidence.deadline }
  }
}

/** Times are stamps. */
export type Soak =
  | { readonly is: 'WaitingForNodes' }
  | { readonly is: 'Interrupted' }
  | {
      readonly is: 'Soaking' | 'Overdue'
      readonly healthySince: number
      /** Roughly when a controller last watched. */
      readonly checkedAt: number
    }
  | { readonly is: 'Qualified'; readonly healthySince: number; readonly qualifiedAt: number }
  | { readonly is: 'Failing'; readonly qualifiedAt: number }

export interface SoakFacts {
  readonly now: number
  readonly soakMs: number
  readonly isComplete: boolean
  readonly isHealthy: boolean
  /** The observation is current, nothing is Settling, and the version is not withdrawn or blocked. */
  readonly mayQualify: boolean
}

/** How long a soak that has run its time holds newer releases while it cannot end. */
export const OVERDUE_MS = 3_600_000

export function nextSoak(soak: Soak, facts: SoakFacts): Soak {
  const { now, soakMs, isComplete, isHealthy, mayQualify } = facts
  const started: Soak = isHealthy
    ? { is: 'Soaking', healthySince: now, checkedAt: now }
    : { is: 'Interrupted' }
  switch (soak.is) {
    case 'WaitingForNodes':
      return isComplete ? started : soak
    case 'Interrupted':
      return started
    case 'Soaking':
    case 'Overdue': {
      if (!isHealthy) return { is: 'Interrupted' }
      const end = soak.healthySince + soakMs
      if (now >= end && isComplete && mayQualify)
        return { is: 'Qualified', healthySince: soak.healthySince, qualifiedAt: now }
      return { ...soak, is: now >= end + OVERDUE_MS ? 'Overdue' : 'Soaking' }
    }
    case 'Qualified':
      return isHealthy ? soak : { is: 'Failing', qualifiedAt: soak.qualifiedAt }
    case 'Failing':
      return isHealthy ? { ...soak, is: 'Qualified', healthySince: now } : soak
  }
}

export interface RevocationFacts {
  readonly rejection: 'ReleaseWithdrawn' | 'ReleaseBlocked' | undefined
  /** What the cluster has begun to install last, compared with the qualified version. */
  readonly target: 'Older' | 'Same' | 'Newer'
  /** The damage that a rollback is to repair does not count. */
  readonly isDegraded: boolean
  /** The cluster is healthy and settled, and the version has passed the Plan's soak, if any. */
  readonly isConfirmed: boolean
}

/**
 * Why a qualified version is revoked. That ends only when the cause is gone and the cluster is
 * healthy with the version. Once the cluster has left it, the mark stays, because the next ring
 * must not take the version while this one is installing the fix.
 */
export function nextRevocation(
  revoked: string | undefined,
  { rejection, target, isDegraded, isConfirmed }: RevocationFacts,
): string | undefined {
  if (rejection !== undefined) return rejection
  // A new soak replaces the entry of a version that was rolled back.
  if (target === 'Older' || revoked === 'RolledBack') return 'RolledBack'
  if (target === 'Newer') return revoked
  if (isDegraded) return 'ClusterDegraded'
  return isConfirmed ? undefined : revoked
}
