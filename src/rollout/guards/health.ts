/**
 * When a Plan looks at the cluster's health and what it sees, and the guards that depend on it.
 * `status/health.ts` draws the conclusions and persists them.
 */
import type { HealthState } from '../../api/memory.ts'
import { ANNOTATION_RETRY } from '../../api/names.ts'
import { blocker } from '../../api/reasons.ts'
import type { AddOnFault } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, targetOf } from '../reconcile/rollout.ts'
import { stampNow } from '../reconcile/stamps.ts'
import { addOnFindings, type Finding, isAddOn, isIgnored, soakFindings } from './findings.ts'
import type { PlanGuard } from './guard.ts'
import { wouldInstall } from './release.ts'

/** How long a Plan without a soak keeps looking after `activeAt`. */
const AFTERMATH_MS = 28 * 60_000

/** The same while the cluster is degraded, so that its recovery is noticed. */
const DEGRADED_AFTERMATH_MS = 24 * 3_600_000

export const POLL_MS = { rollout: 30_000, soak: 120_000, idle: 600_000 } as const

/** A result is outdated when the next one is this late. */
const LATE_MS = 60_000

export const retryOf = ({ plan }: Rollout): string =>
  plan.metadata.annotations[ANNOTATION_RETRY] ?? ''

/** When a Plan without a soak stops looking, as a stamp. */
export const watchEnd = ({ activeAt, state }: HealthState): number =>
  activeAt + (state === 'Degraded' ? DEGRADED_AFTERMATH_MS : AFTERMATH_MS)

const stops = (rollout: Rollout): boolean =>
  rollout.rules.health.onDegraded === 'Stop' && rollout.kubernetesUpgrade && wouldInstall(rollout)

export function isWatching(rollout: Rollout, reconcile: Reconcile): boolean {
  const { health } = rollout.state
  return (
    health !== undefined &&
    (rollout.rules.release.soakMs !== undefined ||
      stampNow(reconcile) < watchEnd(health) ||
      // The next node may start days later, and must not start unchecked.
      ((health.state === 'Degraded' || health.target === targetOf(rollout)) && stops(rollout)))
  )
}

/** The Plans that share one view of the add-ons, including this one. */
export const upgradesOf = (rollout: Rollout, { rollouts }: Reconcile): readonly Rollout[] =>
  rollout.kubernetesUpgrade
    ? [...rollouts.values()].filter(({ kubernetesUpgrade }) => kubernetesUpgrade)
    : [rollout]

/** A Plan that stops has to know what the Plans before it have done to the cluster. */
export const followsOthers = (rollout: Rollout, reconcile: Reconcile): boolean =>
  rollout.rules.health.onDegraded === 'Stop' &&
  rollout.state.health?.target !== targetOf(rollout) &&
  upgradesOf(rollout, reconcile).some(({ state }) => state.health?.target === targetOf(rollout)) &&
  stops(rollout)

export type AddOns =
  | { readonly is: 'read'; readonly at: number; readonly faults: readonly AddOnFault[] }
  | { readonly is: 'refused'; readonly why: string }
  | { readonly is: 'failed' | 'awaited' }

/** Only an upgrade of Kubernetes changes the add-ons, so other Plans see no faults. */
export function readAddOns(rollout: Rollout, pollMs: number, reconcile: Reconcile): AddOns {
  const { mono } = reconcile.now
  if (!rollout.kubernetesUpgrade) return { is: 'read', at: mono, faults: [] }
  const last = reconcile.answer('addOns', '')
  const maxAgeMs = last?.ok === true && 'refused' in last.value ? POLL_MS.idle : pollMs
  const seen = reconcile.ask('addOns', '', maxAgeMs)
  if (seen?.ok === false) return { is: 'failed' }
  if (seen === undefined || mono - seen.at > maxAgeMs + LATE_MS) return { is: 'awaited' }
  return 'refused' in seen.value
    ? { is: 'refused', why: seen.value.refused }
    : { is: 'read', at: seen.at, ...seen.value }
}

/** How long reads may fail before the health is unknown. An API server restarts in less. */
const UNREADABLE_MS = 300_000

/** Call it for as long as the add-ons are not read. */
export const isUnreadable = ({ key }: Rollout, { timers }: Reconcile): boolean =>
  timers.elapsed('addOnsUnreadable', key, UNREADABLE_MS)

export interface Look {
  readonly addOns: AddOns
  readonly findings: readonly Finding[]
}

/** What a Plan that is watching sees now. */
export const lookAt = (rollout: Rollout, health: HealthState, reconcile: Reconcile): Look =>
  reconcile.once(`look ${rollout.key}`, () => {
    const { soak } = rollout.state
    const pollMs = pollOf(rollout, health, reconcile)
    const addOns = readAddOns(rollout, pollMs, reconcile)
    // During the rollout of the next version, they can only keep an earlier alarm from ending.
    const ofSoak = (
      soak ? soakFindings(rollout, soak.offline ?? [], pollMs, reconcile) : []
    ).filter(({ id }) => soak?.version === health.target || health.problems?.includes(id))
    const findings = [
      ...(addOns.is === 'read' && health.baseline !== undefined
        ? addOnFindings(rollout, addOns.faults, health.baseline, addOns.at, reconcile)
        : []),
      ...ofSoak,
    ]
    if (findings.some(({ standing }) => standing === 'Recent'))
      reconcile.timers.since('suspicious', rollout.key)
    return { addOns, findings }
  })

function pollOf({ key, state }: Rollout, health: HealthState, reconcile: Reconcile): number {
  // One unlucky result must not count as a lasting fault.
  const isSuspicious = reconcile.timers.peek('suspicious', key) !== undefined
  if (isSuspicious || stampNow(reconcile) < health.activeAt + AFTERMATH_MS) return POLL_MS.rollout
  const isSoaking = state.soak !== undefined && state.soak.qualifiedAt === undefined
  return isSoaking || health.state === 'Degraded' ? POLL_MS.soak : POLL_MS.idle
}

const isStopping = (id: string, health: HealthState, rollout: Rollout): boolean =>
  isAddOn(id) && health.excused?.includes(id) !== true && !isIgnored(id, rollout)

function isStoppedByHealth(rollout: Rollout): boolean {
  const { health } = rollout.state
  return (
    health?.state === 'Degraded' &&
    health.target === targetOf(rollout) &&
    health.problems?.some((id) => isStopping(id, health, rollout)) === true &&
    stops(rollout)
  )
}

const AWAITING_ADD_ONS = 'waiting for the state of the workloads in kube-system'

/**
 * Without a baseline from before the first node, an add-on that was already broken would keep the
 * version from qualifying. Under `Stop`, `requireClusterHealthy` waits for the same read.
 */
export const requireBaselineForSoak: PlanGuard = (rollout, reconcile) => {
  const { health } = rollout.state
  if (rollout.rules.release.soakMs === undefined || health?.target !== targetOf(rollout))
    return undefined
  if (health.baseline !== undefined || health.refused) return undefined
  if (!wouldInstall(rollout) || stops(rollout) || isUnreadable(rollout, reconcile)) return undefined
  return blocker('ClusterSettling', AWAITING_ADD_ONS)
}

export const requireClusterHealthy: PlanGuard = (rollout, reconcile) => {
  const { health } = rollout.state
  if (rollout.rules.health.onDegraded !== 'Stop' || health?.target !== targetOf(rollout))
    return undefined
  if (isStoppedByHealth(rollout))
    return blocker(
      'ClusterDegraded',
      `the rollout has stopped because the cluster is degraded: ${health.message}; it continues ` +
        'when the cluster recovers, or when you set annotation drover.io/retry on the Plan',
    )
  if (!stops(rollout)) return undefined
  // Otherwise many nodes would start before a fault has lasted long enough to count.
  const { addOns, findings } = lookAt(rollout, health, reconcile)
  if (addOns.is === 'awaited' || (addOns.is === 'failed' && !isUnreadable(rollout, reconcile)))
    return blocker('ClusterSettling', AWAITING_ADD_ONS)
  const recent = findings.find(
    ({ id, standing }) => standing !== 'Explained' && isStopping(id, health, rollout),
  )
  return (
    recent && blocker('ClusterSettling', `waiting for the cluster to settle: ${recent.message}`)
  )
}
