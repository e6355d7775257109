/** Under `workloads: Protect`, finds out whether a workload's only Ready pod is replaced before it stops. */
import { podReady } from '../../kube/objects/pod-disruption-budget.ts'
import type { PodDisruptionBudget } from '../../kube/objects/types.ts'
import {
  isAcceptedWorkload,
  obstacleToReplacing,
  workloadOfPod,
  workloadText,
} from '../../rollout/public/drains.ts'
import type { DrainPod, Rollout, WorkloadID } from '../../rollout/public/state.ts'
import { type ProtectionFacts, surgeObstacleOf } from '../../inspect/cluster/protection-facts.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { PodCensus } from './pod-census.ts'
import type { CheckProblem } from './result.ts'

/** What happens to a pod if it turns out to be its workload's only one. */
export type LastPod = { readonly id: WorkloadID } & (
  | { readonly is: 'Interrupted'; readonly why: string }
  /** Its budget causes `unlessReplaced`, until it counts the replacement. */
  | { readonly is: 'FreedByReplacement'; readonly unlessReplaced: CheckProblem }
)

interface Eviction {
  readonly pod: DrainPod
  readonly rollout: Rollout
  readonly budgets: readonly PodDisruptionBudget[]
  /** What those budgets have against it now. */
  readonly blocked: readonly CheckProblem[]
}

/** Undefined if protection changes nothing in the findings about the pod. */
export function asLastPod(
  { pod, rollout, budgets, blocked }: Eviction,
  facts: ProtectionFacts,
  { reconcile }: CheckedUpgrade,
): LastPod | undefined {
  const id = rollout.rules.workloads === 'Protect' ? workloadOfPod(pod) : undefined
  if (id === undefined || !podReady(pod)) return undefined
  const why = isAcceptedWorkload(id, rollout, reconcile)
    ? 'health.ignore or a retry has exempted it from protection'
    : obstacleToReplacing(pod, surgeObstacleOf(id, pod, facts), budgets)
  const [refusal] = blocked
  if (refusal === undefined) return why === undefined ? undefined : { id, is: 'Interrupted', why }
  const { desired = 1 } = facts.deployments.get(id) ?? {}
  const isFreed = why === undefined && desired === 1 && refusal.code === 'BudgetNeverAllows'
  return isFreed ? { id, is: 'FreedByReplacement', unlessReplaced: refusal } : undefined
}

/** @param stranded the workloads with a pod that fits on no other node, which have their own finding */
export function lastPodProblem(
  last: LastPod,
  census: PodCensus,
  stranded: ReadonlySet<WorkloadID>,
): CheckProblem | undefined {
  const [node, another] = census.workloads.get(last.id)?.readyOn ?? []
  const movesAlone = node !== undefined && another === undefined && !stranded.has(last.id)
  if (last.is === 'FreedByReplacement') return movesAlone ? undefined : last.unlessReplaced
  if (!movesAlone) return undefined
  return {
    code: 'WorkloadInterrupted',
    severity: 'warning',
    object: last.id,
    message: `${workloadText(last.id)} is down while its only Ready pod moves from ${node}. The replacement cannot start first, because ${last.why}`,
    fix: 'Add a replica, remove that cause, or plan for the interruption.',
  }
}
