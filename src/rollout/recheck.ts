/**
 * Runs the guards outside a regular reconcile: to explain a node, and to check a claim or a start
 * against fresh reads.
 */
import { type Blocker, blocker } from '../api/reasons/reasons.ts'
import type { PlanKey } from '../api/state/record.ts'
import { NODE_GUARDS, PLAN_GUARDS, START_PLAN_GUARDS } from './guards/all-guards.ts'
import { requireFailuresWithinLimits } from './guards/drain-timeouts.ts'
import { checkNode, checkPlan, everyBlocker } from './guards/guard.ts'
import { requireEtcdQuorumByHeartbeats } from './guards/quorum.ts'
import { readPlans } from './plans/read.ts'
import type { ClusterState, NodeView } from './reconcile/cluster-state.ts'
import { isClaimed, recordOf, slotName } from './reconcile/node.ts'
import { createReconcile, type Reconcile } from './reconcile/reconcile.ts'
import type { Rollout } from './reconcile/rollout.ts'

export function reconcileWithPlans(cluster: ClusterState): Reconcile {
  const reconcile = createReconcile(cluster)
  readPlans(reconcile)
  return reconcile
}

/**
 * All blockers of the Plan, then of the node; a regular reconcile stops at a node's first one.
 * Undefined when the Plan does not select the node or cannot be read. Calls for the same cluster
 * state can share `reconcile`.
 */
export function allBlockers(
  cluster: ClusterState,
  plan: PlanKey,
  node: string,
  reconcile = reconcileWithPlans(cluster),
): readonly Blocker[] | undefined {
  const rollout = reconcile.rollouts.get(plan)
  const view = rollout?.selected.get(node)
  if (rollout === undefined || view === undefined) return undefined
  const ofNode = everyBlocker(
    [...NODE_GUARDS, requireFailuresWithinLimits],
    rollout,
    view,
    reconcile,
    // That the caller has not read the CRDs says nothing about the node.
  ).filter(({ reason }) => reason !== 'CheckingCrds')
  const slots = reconcile.slots(plan)
  const limit = rollout.plan.spec.concurrency ?? 0
  const full = limit > 0 && slots.size >= limit && !slots.has(slotName(view))
  const concurrency = full
    ? [
        blocker(
          'ConcurrencyReached',
          `the concurrency limit of ${limit} has been reached; ` +
            `waiting for these nodes to finish: ${[...slots].join(', ')}`,
        ),
      ]
    : []
  return [...checkPlan(PLAN_GUARDS, rollout, reconcile), ...ofNode, ...concurrency]
}

/**
 * Checks claims, or the start of an upgrade, against freshly read objects. Returns the first
 * blocker of each node that has one. The node's own slot does not count against it, but the Plan's
 * concurrency applies.
 */
export function recheck(
  cluster: ClusterState,
  plan: string,
  nodes: readonly string[],
  hash: string,
): ReadonlyMap<string, Blocker> {
  const reconcile = reconcileWithPlans(cluster)
  const found = new Map<string, Blocker>()
  const rollout = reconcile.rollouts.get(plan)
  for (const name of nodes) {
    const stop =
      rollout === undefined
        ? blocker('PlanUnreadable', `Plan ${plan} was deleted or cannot be read`)
        : recheckNode(rollout, name, hash, reconcile)
    if (stop !== undefined) found.set(name, stop)
  }
  return found
}

/**
 * Like `recheck`, right before a Job starts. The reads may have been slow, as they are when a
 * server has just died, so the heartbeats may have expired.
 */
export function recheckStart(
  cluster: ClusterState,
  plan: string,
  name: string,
  hash: string,
): Blocker | undefined {
  const found = recheck(cluster, plan, [name], hash).get(name)
  const member = cluster.nodes.find((node) => node.name === name && node.etcd)
  if (found !== undefined || member === undefined) return found
  const reconcile = reconcileWithPlans(cluster)
  const rollout = reconcile.rollouts.get(plan)
  return rollout && requireEtcdQuorumByHeartbeats(rollout, member, reconcile)
}

function recheckNode(
  rollout: Rollout,
  name: string,
  hash: string,
  reconcile: Reconcile,
): Blocker | undefined {
  const { key: plan } = rollout
  const node = reconcile.nodeNamed(name)
  if (rollout.hash !== hash)
    return blocker('VersionUnresolved', `Plan ${plan} changed before the upgrade started`)
  if (node === undefined) return blocker('NodeDeleting', `node ${name} was deleted`)
  if (!rollout.selected.has(name))
    return blocker('NodeHeld', `Plan ${plan} no longer selects node ${name}`)
  if (!rollout.plan.status.applying.includes(slotName(node)))
    return blocker('ClaimWithdrawn', `node ${name} was removed from the Plan's status.applying`)
  const problems = requireFailuresWithinLimits(rollout, node, reconcile)
  if (problems !== undefined) return problems
  const { concurrency = 0 } = rollout.plan.spec
  if (
    recordOf(node).work === undefined &&
    countInFlightWith(node, rollout, reconcile) > concurrency
  )
    return blocker(
      'ConcurrencyReached',
      `Plan ${plan} has more nodes in progress than its concurrency limit of ${concurrency}`,
    )
  return (
    checkPlan(START_PLAN_GUARDS, rollout, reconcile)[0] ??
    checkNode(NODE_GUARDS, rollout, node, reconcile)
  )
}

/**
 * How many nodes of the Plan would be in progress with this one. Without a policy, failed nodes
 * keep their slots and count against a new node. A node that is retried already has its slot, so
 * only nodes that are being upgraded, or are about to be, count against it.
 */
function countInFlightWith(
  node: NodeView,
  { key: plan, rules }: Rollout,
  reconcile: Reconcile,
): number {
  const { size } = reconcile.slots(plan)
  if (recordOf(node).past?.[plan] === undefined && rules.policy === undefined) return size
  const idle = reconcile.nodesInSlots(plan).filter((other) => {
    const { past, work } = recordOf(other)
    return (
      other.name !== node.name &&
      past?.[plan] !== undefined &&
      work === undefined &&
      !isClaimed(other, reconcile.cluster)
    )
  })
  return size - idle.length
}
