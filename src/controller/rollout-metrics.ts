/**
 * Updates the rollout metrics after each reconcile: nodes by phase, blockers, failures, stalled
 * Plans, and the duration of phases.
 */
import type { NodeCounts } from '../api/plan/status.ts'
import { defaultEndedBy, isFailureReason } from '../api/reasons/reasons.ts'
import type { PlanKey } from '../api/state/record.ts'
import type { Clock } from '../base/clock.ts'
import type {
  BlockerCount,
  FailureCount,
  Metrics,
  PhaseCount,
  Stall,
} from '../observability/metrics.ts'
import type { ClusterState } from '../rollout/reconcile/cluster-state.ts'
import type { Decision, Phase, PlanReport } from '../rollout/reconcile/decision.ts'
import { recordOf } from '../rollout/reconcile/node.ts'
import { releaseFiguresIn } from './release-metrics.ts'

/**
 * There is no decision while the cluster is partly unreadable. Only what the Plans themselves show
 * is updated then.
 */
export type UpdateRolloutMetrics = (cluster: ClusterState, decision?: Decision) => void

export function createRolloutMetrics(metrics: Metrics, clock: Clock): UpdateRolloutMetrics {
  const entered = new Map<string, { phase: Phase; at: number }>()
  return (cluster, decision) => {
    metrics.stalls(stallsIn(cluster))
    metrics.releases(releaseFiguresIn(cluster))
    if (decision === undefined) return
    const now = clock.mono()
    const phases: PhaseCount[] = []
    const blockers: BlockerCount[] = []
    const failures: FailureCount[] = []
    const alive = new Set<string>()
    const counts = new Map(cluster.plans.map(({ key, plan }) => [key, plan?.status.nodeCounts]))
    for (const [plan, report] of decision.reports) {
      for (const [node, { phase }] of report.nodes) {
        const key = `${plan} ${node}`
        alive.add(key)
        const before = entered.get(key)
        if (before?.phase === phase) continue
        if (before !== undefined) metrics.phaseEnded(before.phase, (now - before.at) / 1000)
        entered.set(key, { phase, at: now })
      }
      for (const [phase, count] of countPhases(report, counts.get(plan)))
        phases.push({ plan, phase, count })
      blockers.push(...countBlockers(plan, report))
      for (const [reason, count] of countEach(failureReasons(plan, report, cluster)))
        failures.push({ plan, reason, count })
    }
    for (const key of entered.keys()) if (!alive.has(key)) entered.delete(key)
    metrics.nodes(phases)
    metrics.blockers(blockers)
    metrics.failures(failures)
  }
}

function countEach<T>(items: readonly T[]): ReadonlyMap<T, number> {
  const counts = new Map<T, number>()
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1)
  return counts
}

/**
 * A decision lists only claimed nodes and the next candidates, so the others are counted from the
 * Plan's status.
 */
function countPhases(
  { nodes }: PlanReport,
  counts: NodeCounts | undefined,
): ReadonlyMap<Phase, number> {
  const claimed = [...nodes.values()].flatMap(({ phase }) =>
    phase === 'Pending' || phase === 'Done' ? [] : [phase],
  )
  const { selected, done } = counts ?? { selected: 0, done: 0 }
  return new Map([
    ['Pending', Math.max(0, selected - done - claimed.length)],
    ['Done', done],
    ...countEach(claimed),
  ])
}

function countBlockers(plan: PlanKey, { blockers, nodes }: PlanReport): readonly BlockerCount[] {
  const all = [...blockers, ...[...nodes.values()].flatMap((node) => node.blockers)]
  return [...countEach(all.map(({ reason, endedBy }) => `${reason} ${endedBy}`))].map(
    ([key, count]) => {
      const [reason = '', endedBy = ''] = key.split(' ')
      return { plan, reason, endedBy, count }
    },
  )
}

/**
 * The reasons come from node records, which kubelets can write. Unknown reasons are dropped,
 * because each would create a time series.
 */
function failureReasons(
  plan: PlanKey,
  report: PlanReport,
  cluster: ClusterState,
): readonly string[] {
  return [...report.nodes].flatMap(([name, { phase }]) => {
    const node =
      phase === 'Failed' ? cluster.nodes.find((candidate) => candidate.name === name) : undefined
    const reason = node === undefined ? undefined : recordOf(node).past?.[plan]?.reason
    return reason !== undefined && isFailureReason(reason) ? [reason] : []
  })
}

/**
 * Reads the Plans' conditions, so that alerts always agree with the status, even after a leader
 * change.
 */
function stallsIn({ plans, settings }: ClusterState): readonly Stall[] {
  return plans.flatMap((view) => {
    const { conditions } = view.plan === undefined ? view : view.plan.status
    const stalled = conditions.find(({ type, status }) => type === 'Stalled' && status === 'True')
    if (view.namespace !== settings.namespace || stalled === undefined) return []
    const reason = stalled.reason ?? ''
    // The only reason that is not a blocker's is NodeFailed.
    return [{ plan: view.key, reason, endedBy: defaultEndedBy(reason) ?? 'person' }]
  })
}
