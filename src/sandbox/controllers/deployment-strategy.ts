/** How a Deployment divides its replicas. Source: Kubernetes, pkg/controller/deployment. */
import type { Deployment, ReplicaSet } from '../../kube/objects/types.ts'

interface ReplicaCounts {
  readonly newest: number
  /** A ReplicaSet that is left out gets none. */
  readonly old: ReadonlyMap<ReplicaSet, number>
}

const DEFAULT_SHARE = '25%'

/**
 * Returns the next step. Unlike in Kubernetes, the strategy that the API server fills in replaces
 * all pods at once, so that one patch breaks a workload. Scaling is not proportional, and
 * `Recreate` does not wait for terminating pods.
 */
export function nextReplicaCounts(
  { spec }: Deployment,
  newest: ReplicaSet | undefined,
  old: readonly ReplicaSet[],
): ReplicaCounts {
  const wanted = spec?.replicas ?? 1
  if (spec?.strategy?.type === 'Recreate') {
    const hasOldPods = old.some(({ status }) => (status?.replicas ?? 0) > 0)
    return { newest: hasOldPods ? 0 : wanted, old: new Map() }
  }
  const { maxSurge, maxUnavailable } = spec?.strategy?.rollingUpdate ?? {}
  if (maxSurge === DEFAULT_SHARE && maxUnavailable === DEFAULT_SHARE)
    return { newest: wanted, old: new Map() }

  const surge = Math.ceil(shareOf(wanted, maxSurge))
  const unavailable = Math.max(Math.floor(shareOf(wanted, maxUnavailable)), surge === 0 ? 1 : 0)
  const oldReplicas = old.reduce((sum, set) => sum + replicasOf(set), 0)
  const withSurge = Math.max(replicasOf(newest), wanted + surge - oldReplicas)
  const needed = wanted - unavailable - availableOf(newest)
  return { newest: Math.min(wanted, withSurge), old: reduced(old, oldReplicas - needed) }
}

/** Removes up to `spare` replicas, the unavailable ones first. */
function reduced(sets: readonly ReplicaSet[], spare: number): ReadonlyMap<ReplicaSet, number> {
  const counts = new Map<ReplicaSet, number>()
  let left = Math.max(0, spare)
  const reduce = (set: ReplicaSet, floor: number): void => {
    const count = counts.get(set) ?? replicasOf(set)
    const removed = Math.min(left, count - floor)
    counts.set(set, count - removed)
    left -= removed
  }
  for (const set of sets) reduce(set, availableOf(set))
  for (const set of sets) reduce(set, 0)
  return counts
}

const replicasOf = (set: ReplicaSet | undefined): number => set?.spec?.replicas ?? 0

const availableOf = (set: ReplicaSet | undefined): number =>
  Math.min(replicasOf(set), set?.status?.availableReplicas ?? 0)

const shareOf = (total: number, value: number | string = DEFAULT_SHARE): number =>
  typeof value === 'number' ? value : (Number.parseInt(value, 10) * total) / 100
