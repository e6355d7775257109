/** When a Plan watches the cluster's health. */
import type { HealthState } from '../../api/state/plan-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, takesSteps, targetOf, wouldInstall } from '../reconcile/rollout.ts'
import { stampNow } from '../reconcile/stamps.ts'

/** How long a Plan without a soak keeps watching after `activeAt`. */
export const AFTERMATH_MS = 28 * 60_000

/** The same while the cluster is degraded, so that its recovery is noticed. */
const DEGRADED_AFTERMATH_MS = 24 * 3_600_000

export interface Watcher {
  readonly rollout: Rollout
  readonly watch: HealthState
}

export const wasRecentlyActive = ({ activeAt }: HealthState, reconcile: Reconcile): boolean =>
  stampNow(reconcile) < activeAt + AFTERMATH_MS

/** When a Plan without a soak stops watching, as a stamp. */
export const watchEnd = ({ activeAt, state }: HealthState): number =>
  activeAt + (state === 'Degraded' ? DEGRADED_AFTERMATH_MS : AFTERMATH_MS)

/** Returns true when the health may keep the Plan's next node from starting. */
export function dependsOnHealth(rollout: Rollout): boolean {
  const { rules, kubernetesUpgrade, stepping } = rollout
  return (
    kubernetesUpgrade &&
    (rules.health.onDegraded === 'Stop' || takesSteps(rollout)) &&
    (stepping !== undefined || wouldInstall(rollout))
  )
}

/** Undefined unless the Plan is watching. */
export function watchOf(rollout: Rollout, reconcile: Reconcile): HealthState | undefined {
  const { health } = rollout.state
  if (health === undefined || rollout.rules.release.soakMs !== undefined) return health
  if (stampNow(reconcile) < watchEnd(health)) return health
  // The next node may start days later, and must not start unchecked.
  const matters = health.state === 'Degraded' || health.target === targetOf(rollout)
  return matters && dependsOnHealth(rollout) ? health : undefined
}

export const watchersOf = (reconcile: Reconcile): readonly Watcher[] =>
  reconcile.once('watchers', () =>
    [...reconcile.rollouts.values()].flatMap((rollout) => {
      const watch = watchOf(rollout, reconcile)
      return watch === undefined ? [] : { rollout, watch }
    }),
  )

/** Only an upgrade of Kubernetes changes the charts and workloads. */
export const addOnWatchersOf = (reconcile: Reconcile): readonly Watcher[] =>
  watchersOf(reconcile).filter(({ rollout }) => rollout.kubernetesUpgrade)

export const kubernetesPlansOf = ({ rollouts }: Reconcile): readonly Rollout[] =>
  [...rollouts.values()].filter(({ kubernetesUpgrade }) => kubernetesUpgrade)

/** The namespaces that policies add. */
export const addedNamespaces = (reconcile: Reconcile): readonly string[] =>
  reconcile.once('health namespaces', () =>
    kubernetesPlansOf(reconcile).flatMap(({ rules }) => rules.health.namespaces),
  )

/** Protection waits for the health in every rollout, so it spends requests to keep that wait short. */
export const isProtectedRolloutPending = (reconcile: Reconcile): boolean =>
  kubernetesPlansOf(reconcile).some(
    (rollout) => rollout.rules.workloads === 'Protect' && dependsOnHealth(rollout),
  )
