/** The lines that `drover explain` prints. Undefined if the node or Plan does not exist. */
import { nodeText, planText } from '../../../src/commands/explain/run.ts'
import { nodeExplanation, planExplanation } from '../../../src/commands/explain/explanation.ts'
import type { ClusterState } from '../../../src/rollout/reconcile/cluster-state.ts'
import type { Decision } from '../../../src/rollout/reconcile/decision.ts'

export function explainNode(name: string, cluster: ClusterState, decision: Decision) {
  const found = nodeExplanation(name, cluster, decision)
  return found && nodeText(found)
}

export function explainPlan(key: string, cluster: ClusterState, decision: Decision) {
  const found = planExplanation(key, cluster, decision)
  return found && planText(found, cluster)
}
