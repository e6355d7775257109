/** Under `workloads: Protect`, concurrent drains leave one node that their pods can move to. */
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { isAvailable, recordOf } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { canRunPodsOf, skipsDrain } from './skip.ts'

export function requireRoomForPods(
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): Blocker | undefined {
  if (rollout.rules.workloads !== 'Protect' || rollout.plan.spec.drain === undefined)
    return undefined
  if (!isAvailable(node) || skipsDrain(rollout, node, reconcile)) return undefined
  const isDestination = (other: NodeView): boolean => other !== node && canRunPodsOf(node, other)
  const { nodes } = reconcile.cluster
  if (
    nodes.some(
      (other) => isAvailable(other) && isDestination(other) && !isOnItsWay(other, reconcile),
    )
  )
    return undefined
  const awaited = nodes.find((other) => isDestination(other) && isOnItsWay(other, reconcile))
  return (
    awaited &&
    blocker(
      'ConcurrencyReached',
      `no other node could run the pods of node ${node.name} until node ${awaited.name} is back`,
    )
  )
}

/** It is claimed by a Plan that cordons it, and has neither failed nor returned to service. */
function isOnItsWay(node: NodeView, reconcile: Reconcile): boolean {
  const { work, past } = recordOf(node)
  return [...reconcile.rollouts.values()].some(({ key, cordons }) => {
    if (!cordons || !reconcile.hasSlot(key, node)) return false
    return work === undefined ? past?.[key] === undefined : work.provenAt === undefined
  })
}
