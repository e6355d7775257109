/**
 * Publishes metrics about each pass: nodes by phase, what is waited for, failures, stalled Plans,
 * and how long phases lasted.
 */
import type { NodeCounts } from '../api/plan.ts'
import { FAILURE_REASONS, BLOCKER_REASONS } from '../api/reasons.ts'
import type { PlanKey } from '../api/record.ts'
import type { Clock } from '../base/clock.ts'
import type {
  FailureCount,
  HoldCount,
  Metrics,
  PhaseCount,
  Stall,
} from '../observability/metrics.ts'
import type { Decision, Phase, PlanReport } from '../rollout/reconcile/decision.ts'
import { recordOf } from '../rollout/reconcile/node.ts'
import type { ClusterState } from '../rollout/reconcile/cluster-state.ts'

/**
 * Without a decision, because not everything can be read, only the stalled Plans are counted anew.
 */
export type Tally = (cluster: ClusterState, decision?: Decision) => void

export function createTally(metrics: Metrics, clock: Clock): Tally {
  const entered = new Map<string, { phase: Phase; at: number }>()
  return (cluster, decision) => {
    metrics.stalls(stallsIn(cluster))
    if (decision === undefined) return
    const now = clock.mono()
    const phases: PhaseCount[] = []
    const holds: HoldCount[] = []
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
      holds.push(...holdsOf(plan, report))
      for (const [reason, count] of countEach(failureReasons(plan, report, cluster)))
        failures.push({ plan, reason, count })
    }
    for (const key of entered.keys()) if (!alive.has(key)) entered.delete(key)
    metrics.nodes(phases)
    metrics.holds(holds)
    metrics.failures(failures)
  }
}

function countEach<T>(items: readonly T[]): ReadonlyMap<T, number> {
  const counts = new Map<T, number>()
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1)
  return counts
}

/**
 * Decisions name only the nodes that are taken and the next ones, so the others are counted from
 * the Plan's status.
 */
function countPhases(
  { nodes }: PlanReport,
  counts: NodeCounts | undefined,
): ReadonlyMap<Phase, number> {
  const taken = [...nodes.values()].flatMap(({ phase }) =>
    phase === 'Pending' || phase === 'Done' ? [] : [phase],
  )
  const { selected, done } = counts ?? { selected: 0, done: 0 }
  return new Map([
    ['Pending', Math.max(0, selected - done - taken.length)],
    ['Done', done],
    ...countEach(taken),
  ])
}

function holdsOf(plan: PlanKey, { blockers: holds, nodes }: PlanReport): readonly HoldCount[] {
  const all = [...holds, ...[...nodes.values()].flatMap((node) => node.blockers)]
  return [...countEach(all.map(({ reason, endedBy }) => `${reason} ${endedBy}`))].map(
    ([key, count]) => {
      const [reason = '', endedBy = ''] = key.split(' ')
      return { plan, reason, endedBy, count }
    },
  )
}

/**
 * From the records, which kubelets may write, so other reasons than Drover's own are left out: each
 * would be a new time series.
 */
function failureReasons(
  plan: PlanKey,
  report: PlanReport,
  cluster: ClusterState,
): readonly string[] {
  return [...report.nodes].flatMap(([name, { phase }]) => {
    const node = phase === 'Failed' ? cluster.nodes.find((one) => one.name === name) : undefined
    const reason = node === undefined ? undefined : recordOf(node).past?.[plan]?.reason
    return reason !== undefined && Object.hasOwn(FAILURE_REASONS, reason) ? [reason] : []
  })
}

/**
 * Read from the Plans, so that alerts and the status always say the same, also after a change of
 * the leader.
 */
function stallsIn({ plans, settings }: ClusterState): readonly Stall[] {
  return plans.flatMap((view) => {
    const { conditions } = view.plan === undefined ? view : view.plan.status
    const stalled = conditions.find(({ type, status }) => type === 'Stalled' && status === 'True')
    if (view.namespace !== settings.namespace || stalled === undefined) return []
    const reason = stalled.reason ?? ''
    const known = Object.hasOwn(BLOCKER_REASONS, reason)
      ? BLOCKER_REASONS[reason as keyof typeof BLOCKER_REASONS]
      : undefined
    // Besides reasons of holds there is only NodeFailed.
    return [{ plan: view.key, reason, endedBy: known?.endedBy ?? 'person' }]
  })
}
