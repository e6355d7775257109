/**
 * The figures about channels, releases, health and soaks. They come from the Plans' status and
 * Plan's state, so they survive a change of the leader.
 */
import type { PlanStatus } from '../api/plan/status.ts'
import { toReleaseForm } from '../api/releases/version.ts'
import type { PlanState } from '../api/state/plan-state.ts'
import type { ReleaseFigures } from '../observability/metrics.ts'
import type { Soak } from '../rollout/health/states.ts'
import { soakOf } from '../rollout/health/stored-soak.ts'
import type { ClusterState } from '../rollout/reconcile/cluster-state.ts'
import { stampNow } from '../rollout/reconcile/stamps.ts'

export function releaseFiguresIn(cluster: ClusterState): readonly ReleaseFigures[] {
  return cluster.plans.flatMap((view) => {
    if (view.namespace !== cluster.settings.namespace || view.plan === undefined) return []
    const { status } = view.plan
    const { silentSince, channel, soak } = (view.state.is === 'Ok' && view.state.value) || {}
    const next = status.upcoming?.find(({ startsAt }) => startsAt !== undefined)
    const withdrawn = withdrawnVersion(status, channel)
    return {
      plan: view.key,
      silentSeconds:
        silentSince === undefined
          ? undefined
          : Math.max(0, Math.floor((stampNow(cluster) - silentSince) / 1000)),
      next: next && { version: next.version, startsAt: Date.parse(next.startsAt ?? '') / 1000 },
      withdrawn: withdrawn && toReleaseForm(withdrawn),
      health: status.health?.state,
      soak: soakFigure(soakOf({ soak }, status.latestVersion), status.latestVersion),
    }
  })
}

/** A complete Plan has no blocker, although its nodes run the version. */
function withdrawnVersion(
  { latestVersion, leadingHold }: PlanStatus,
  channel: PlanState['channel'],
): string | undefined {
  const own = channel?.seen?.find(({ version }) => version === channel.version)
  if (own?.withdrawnAt !== undefined) return own.version
  // An intermediate version, which may come from another Plan's channel.
  return leadingHold?.reason === 'ReleaseWithdrawn' ? latestVersion : undefined
}

function soakFigure({ is }: Soak, version: string): ReleaseFigures['soak'] {
  if (is === 'WaitingForNodes') return undefined
  return { version: toReleaseForm(version), state: is === 'Failing' ? 'Qualified' : is }
}
