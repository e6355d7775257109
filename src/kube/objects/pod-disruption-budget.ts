/**
 * PodDisruptionBudgets (policy/v1): which ones apply to a pod and what they allow, by the rules of
 * the Eviction API.
 */
import { compileLabelSelector, matchesSelector, type SelectorResult } from './selector.ts'
import type { Pod, PodDisruptionBudget } from './types.ts'

/**
 * Returns the budgets in the pod's namespace that select it. A missing selector selects no pods, an
 * empty one all.
 */
export function budgetsFor(
  pod: Pod,
  budgets: readonly PodDisruptionBudget[],
): PodDisruptionBudget[] {
  return budgets.filter((budget) => {
    if (budget.metadata?.namespace !== pod.metadata?.namespace) return false
    const selector = selectorOf(budget)
    return selector.is === 'Ok' && matchesSelector(selector.selector, pod.metadata?.labels)
  })
}

/**
 * Compiled once for each budget that was read: a namespace can have many pods, and budgets with
 * long selectors.
 */
const selectors = new WeakMap<PodDisruptionBudget, SelectorResult>()

function selectorOf(budget: PodDisruptionBudget): SelectorResult {
  const selector = selectors.get(budget) ?? compileLabelSelector(budget.spec?.selector)
  selectors.set(budget, selector)
  return selector
}

/**
 * How many pods may be evicted now. 0 while the status is older than the budget; the Eviction API
 * responds with 429 then, too.
 */
export function disruptionsAllowed(budget: PodDisruptionBudget): number {
  if ((budget.status?.observedGeneration ?? 0) < (budget.metadata?.generation ?? 0)) return 0
  return Math.max(0, budget.status?.disruptionsAllowed ?? 0)
}

/**
 * Whether no disruption is allowed even when all pods are healthy: the budget requires every
 * expected pod to stay healthy.
 */
export function neverAllowsDisruption({ metadata, status }: PodDisruptionBudget): boolean {
  if (status === undefined || (status.observedGeneration ?? 0) < (metadata?.generation ?? 0))
    return false
  return status.expectedPods > 0 && status.desiredHealthy >= status.expectedPods
}

/**
 * Whether a budget that requires all its pods would allow an eviction with one pod more.
 * Percentages round up, so a `maxUnavailable` that allows nothing is zero at every scale.
 */
export function anotherReplicaHelps({ spec, status }: PodDisruptionBudget): boolean {
  const minAvailable = spec?.minAvailable
  if (minAvailable === undefined || status === undefined) return false
  const required =
    typeof minAvailable === 'number'
      ? minAvailable
      : Math.ceil((Number.parseInt(minAvailable, 10) * (status.expectedPods + 1)) / 100)
  return required <= status.expectedPods
}

/**
 * Why the disruption controller cannot count the budget's pods, if so. It then allows no eviction
 * (`failSafe` in pkg/controller/disruption).
 */
export function syncFailure({ status }: PodDisruptionBudget): string | undefined {
  const condition = status?.conditions?.find(({ type }) => type === 'DisruptionAllowed')
  return condition?.reason === 'SyncFailed' ? condition.message : undefined
}

/**
 * Pods that have not started, have finished or are being deleted are evicted without checking any
 * budget.
 */
export function ignoresBudgets(pod: Pod): boolean {
  const phase = pod.status?.phase
  return (
    phase === 'Succeeded' ||
    phase === 'Failed' ||
    phase === 'Pending' ||
    pod.metadata?.deletionTimestamp !== undefined
  )
}

/**
 * Whether this budget allows the eviction now. A running pod that is not ready can be evicted
 * without using up the budget if `unhealthyPodEvictionPolicy` is AlwaysAllow, or (IfHealthyBudget,
 * the default) if enough other pods are healthy.
 */
export function allowsEviction(pod: Pod, budget: PodDisruptionBudget): boolean {
  return ignoresBudgets(pod) || evictsUnready(pod, budget) || disruptionsAllowed(budget) > 0
}

/** Whether the pod may be evicted because it is not ready, whatever `disruptionsAllowed` says. */
function evictsUnready(pod: Pod, budget: PodDisruptionBudget): boolean {
  if (pod.status?.phase !== 'Running' || podReady(pod)) return false
  if (budget.spec?.unhealthyPodEvictionPolicy === 'AlwaysAllow') return true
  const [healthy, desired] = [
    budget.status?.currentHealthy ?? 0,
    budget.status?.desiredHealthy ?? 0,
  ]
  return desired > 0 && healthy >= desired
}

export function podReady(pod: Pod): boolean {
  return (
    pod.status?.conditions?.some(
      (condition) => condition.type === 'Ready' && condition.status === 'True',
    ) ?? false
  )
}
