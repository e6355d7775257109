/** Keeps a failed node out of service for as long as its pod network is broken. */
import { knownProbeChecks } from '../../api/pods/probe.ts'
import type { FailureRecord, PlanKey } from '../../api/state/record.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { awaitsRollback, type Rollout } from '../reconcile/rollout.ts'
import { verifyNetwork, wantsProbe } from './evaluate.ts'

/** Probes a node that is at the target after all. It is not probed again after a failure. */
export function passesRecoveryProbe(
  rollout: Rollout,
  node: NodeView,
  past: FailureRecord,
  reconcile: Reconcile,
): boolean {
  const checks = knownProbeChecks(past.probe?.passed)
  if (checks.length === 0) return true
  // An unreadable policy is no request to skip the probe.
  if (!wantsProbe(rollout)) return rollout.rules.problem === undefined
  const verdict = verifyNetwork(node, `recovery ${past.at}`, checks, reconcile)
  if (verdict.is !== 'Done') return false
  return verdict.unchecked === undefined || past.reason !== 'NetworkBroken'
}

/**
 * A broken agent releases its slot while the servers are rolled back. It keeps its cordon, unless
 * the rollback may need its place in a budget.
 */
export function awaitsNetworkRepair(node: NodeView, plan: PlanKey, reconcile: Reconcile): boolean {
  const rollout = reconcile.rollouts.get(plan)
  if (recordOf(node).past?.[plan]?.reason !== 'NetworkBroken' || isServer(node)) return false
  if (rollout?.selected.has(node.name) !== true || !awaitsRollback(rollout, node)) return false
  return [...reconcile.rollouts.keys()]
    .flatMap((key) => [...reconcile.report(key).nodes.values()])
    .flatMap(({ blockers }) => blockers)
    .every(({ reason }) => reason !== 'BudgetReached')
}
