/** Turns what keeps a pod from being evicted into a finding. */
import { anotherReplicaHelps } from '../../kube/objects/pod-disruption-budget.ts'
import {
  budgetName,
  drainLimitMs,
  type EvictionObstacle,
  isRunByOperator,
  type ObstacleCause,
  obstacleToReplacing,
} from '../../rollout/public/drains.ts'
import type { Rollout } from '../../rollout/public/state.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { CheckProblem, Severity } from './result.ts'

/** `info` if the Plan does not drain, `warning` if it continues after a timeout. */
export function worstDrainSeverity(rollout: Rollout, { reconcile }: CheckedUpgrade): Severity {
  if (rollout.plan.spec.drain === undefined) return 'info'
  const hasLimit = drainLimitMs(rollout, reconcile.cluster.settings.job) !== undefined
  return rollout.rules.drain.onTimeout === 'Proceed' && hasLimit ? 'warning' : 'error'
}

type Kind = Pick<CheckProblem, 'code' | 'severity' | 'fix'>

const KINDS: Readonly<Record<Exclude<ObstacleCause, 'NeverAllows'>, Kind>> = {
  Exhausted: {
    code: 'BudgetExhausted',
    severity: 'warning',
    fix: "Repair the budget's unhealthy pods. The drain waits for them.",
  },
  // An operator would undo an edit, and may have a reason: Rook blocks evictions while Ceph heals.
  Managed: {
    code: 'BudgetOfOperator',
    severity: 'warning',
    fix: 'Make sure that the owner is healthy and has a replica on another node. The drain waits for it.',
  },
  Overlap: {
    code: 'BudgetsOverlap',
    severity: 'error',
    fix: 'Change the selectors so that each pod has only one budget.',
  },
  SyncFailed: {
    code: 'BudgetSyncFailed',
    severity: 'error',
    fix: "Use a number in minAvailable. Percentages and maxUnavailable work only if the pods' controller has a scale subresource.",
  },
}

/** The usual state of a pod that its operator moves after the cordon. */
const FREED: Kind = {
  code: 'BudgetOfOperator',
  severity: 'info',
  fix: 'None needed if its volumes or its database have a healthy replica on another node, or its virtual machine can migrate. That is not checked.',
}

const NO_REPLICA: Kind = {
  code: 'BudgetNeverAllows',
  severity: 'error',
  fix: 'Add a replica on another node. The operator frees its primary only by promoting one.',
}

const ORDER: readonly Severity[] = ['info', 'warning', 'error']

/** @param lacksReplica the pod is an instance of a database that has no other */
export function budgetProblem(
  obstacle: EvictionObstacle,
  lacksReplica: boolean,
  rollout: Rollout,
  upgrade: CheckedUpgrade,
): CheckProblem[] {
  const [budget] = obstacle.budgets
  const { code, severity, fix } = kindOf(obstacle, lacksReplica, rollout)
  const worst = worstDrainSeverity(rollout, upgrade)
  if (budget === undefined || (severity === 'info' && worst === 'info')) return []
  return [
    {
      code,
      severity: ORDER.indexOf(severity) > ORDER.indexOf(worst) ? worst : severity,
      object: `PodDisruptionBudget/${budgetName(budget)}`,
      message: obstacle.message,
      fix: worst === 'info' ? `None needed while the Plans do not drain. Otherwise: ${fix}` : fix,
    },
  ]
}

function kindOf(obstacle: EvictionObstacle, lacksReplica: boolean, rollout: Rollout): Kind {
  const { cause, pod } = obstacle
  if (cause === 'NeverAllows')
    return { code: 'BudgetNeverAllows', severity: 'error', fix: neverAllowsFix(obstacle, rollout) }
  if (cause !== 'Managed') return KINDS[cause]
  if (lacksReplica) return NO_REPLICA
  return isRunByOperator(pod, rollout.rules.drain.freedByOperator) ? FREED : KINDS.Managed
}

function remedyFor(budgets: EvictionObstacle['budgets']): string {
  if (budgets.every(anotherReplicaHelps)) return 'Add a replica, or relax minAvailable.'
  const { spec, status } = budgets[0] ?? {}
  // Only a number in minAvailable works for pods whose controller has no scale subresource.
  if (typeof spec?.minAvailable === 'number' && status !== undefined)
    return `Relax the budget: set minAvailable to ${Math.max(0, status.expectedPods - 1)}.`
  return 'Relax the budget: set maxUnavailable to 1, without minAvailable.'
}

function neverAllowsFix({ pod, budgets }: EvictionObstacle, { rules }: Rollout): string {
  const remedy = remedyFor(budgets)
  const isOnlyPod = budgets[0]?.status?.expectedPods === 1
  const isReplaceable = isOnlyPod && obstacleToReplacing(pod, undefined, budgets) === undefined
  return isReplaceable && rules.workloads !== 'Protect'
    ? `${remedy} With workloads: Protect, Drover can usually start the replacement first instead.`
    : `${remedy} If an operator frees the pod in a drain, select the pod in drain.freedByOperator of your RolloutPolicy.`
}
