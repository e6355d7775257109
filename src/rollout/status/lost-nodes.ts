/**
 * One lost worker does not degrade the cluster, because it must not stop the others or revoke a
 * version. But once no other node is left, the Plan needs an operator.
 */
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { upToFive } from '../../base/text.ts'
import { stopsForDamage } from '../guards/health.ts'
import { requireNodeNotOnHold } from '../guards/node-eligibility.ts'
import { wasReadyBefore } from '../health/lost-agents.ts'
import { isBeingUpgraded, NODE_GRACE_MS } from '../health/node-faults.ts'
import { storedRecord } from '../health/record.ts'
import { kubernetesPlansOf } from '../health/watch.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { hasReadyNode, type Rollout, targetOf, unfinishedOf } from '../reconcile/rollout.ts'

/** Returns what stalls the Plan, and reports it as that node's blocker. */
export function reportLostNodes(
  rollout: Rollout,
  reconcile: Reconcile,
): (Blocker & { readonly node: string }) | undefined {
  const { key } = rollout
  const remaining = unfinishedOf(rollout)
  if (!stopsForDamage(rollout) || reconcile.slots(key).size > 0 || hasReadyNode(rollout))
    return undefined
  // Agents may be waiting for a server that restarts.
  if (reconcile.servers.some(isBeingUpgraded) || reconcile.cluster.settings.stalledAfterMs === 0)
    return undefined
  const hasBegun = kubernetesPlansOf(reconcile).some(
    ({ state }) => state.health?.target === targetOf(rollout),
  )
  if (!hasBegun || remaining.length === 0) return undefined

  const record = storedRecord(reconcile)
  // A cordon or a hold shows maintenance.
  const lost = remaining
    .filter((node) => !node.unschedulable && !node.deleting && wasReadyBefore(node, record))
    .filter((node) => requireNodeNotOnHold(rollout, node, reconcile) === undefined)
    .map(({ name }) => name)
  const [node] = lost
  if (
    node === undefined ||
    !reconcile.timers.keepAndCheckElapsed('onlyLostNodes', key, NODE_GRACE_MS)
  )
    return undefined
  const message =
    `no remaining node is Ready, and ${upToFive(lost)} went down during this rollout; ` +
    `restart the RKE2 or K3s service on ${node}`
  const found = blocker('NodeNotReady', message, { blockedBy: `Node//${node}` })
  reconcile.node(key, node, 'Pending', found)
  return { ...found, node }
}
