/** A restart changes no software, so what it breaks is no evidence about a release. */
import { RESTART_PLAN } from '../../api/state/restart.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'

const restartKey = ({ cluster }: Reconcile): string =>
  `${cluster.settings.namespace}/${RESTART_PLAN}`

/** Ends when the node is released. Its cordon outlasts a Plan that is replaced or deleted. */
export function isLeftByFailedRestart(node: NodeView, reconcile: Reconcile): boolean {
  const key = restartKey(reconcile)
  const { work, past, cordon } = recordOf(node)
  const failure = past?.[key]
  if (work !== undefined || failure?.machine === 'Unchanged') return false
  return cordon?.plan === key || (failure !== undefined && reconcile.hasSlot(key, node))
}

/**
 * The node also explains the faults of add-ons, until an upgrade continues. That takes a slot,
 * because a worker can write its own record.
 */
export function disturbsByFailedRestart(node: NodeView, reconcile: Reconcile): boolean {
  const key = restartKey(reconcile)
  if (!isLeftByFailedRestart(node, reconcile) || !reconcile.hasSlot(key, node)) return false
  const failedAt = Date.parse(recordOf(node).past?.[key]?.at ?? '')
  return [...reconcile.rollouts.values()].every(
    ({ kubernetesUpgrade, state }) =>
      !kubernetesUpgrade || (state.health?.activeAt ?? 0) <= failedAt,
  )
}
