import type { Mirror } from './mirror.ts'
import { isEvictable, ruleOf } from './policy-drain.ts'
import { ruleFor } from './policy-seen.ts'
import { keyOf, type SeenNode, type SeenPlan, selects } from './seen.ts'

/** One of the `refusedPods`. */
export const refusedPod = (node: SeenNode, plan: SeenPlan, mirror: Mirror): string | undefined =>
  refusedPods(node, plan, mirror)[0]

/**
 * The pods on the node that the Plan's drain cannot evict until a person changes their
 * PodDisruptionBudget, which requires all pods that it covers. None when the Plan or its policy do
 * not care.
 */
export function refusedPods(node: SeenNode, plan: SeenPlan, mirror: Mirror): readonly string[] {
  if (plan.spec.drain === undefined || plan.spec.drain.disableEviction === true) return []
  const rule = ruleFor(plan, mirror.policies.now.values())
  const drain = (rule.kind === 'policy' ? rule.policy.spec?.drain : undefined) ?? {}
  if (drain.onTimeout === 'Proceed') return []
  return [...mirror.budgets.values()].flatMap(({ metadata, spec, status }) => {
    // Without those that are on their way out, such as on a machine that is off.
    // `status.expectedPods` counts them.
    const covered = [...mirror.pods.values()].filter(
      (pod) =>
        pod.metadata.namespace === metadata.namespace &&
        pod.metadata.deletionTimestamp === undefined &&
        selects(spec?.selector, pod.metadata.labels ?? {}),
    )
    if ((status?.desiredHealthy ?? 0) < covered.length) return []
    const own = covered.filter((pod) => pod.spec?.nodeName === node.metadata.name)
    return own
      .filter((pod) => isEvictable(pod) && ruleOf(drain, pod)?.behavior !== 'Skip')
      .map((pod) => keyOf(pod.metadata))
  })
}
