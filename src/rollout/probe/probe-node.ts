/**
 * Tries the checks of one node once. If all DNS pods are on that node, its own pod has no peer. A
 * pod on another node, the witness, then sends the query in the other direction.
 */
import type { ProbeResult } from '../../api/probe.ts'
import { firstIf, inOrder } from '../../base/order.ts'
import { isNodeOnHold } from '../guards/node-eligibility.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLabeledServer, isLinuxMachine } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { probeLimitMs, type ProbePodState, type ProbeRun, runProbePod } from './run-pod.ts'
import { isReliablePeer } from './targets.ts'

/** @param round counts from 1. Each round has another witness, so a broken one fails no node. */
export function probeNode(run: ProbeRun, round: number, reconcile: Reconcile): ProbePodState {
  const own = runProbePod(run, reconcile)
  if (own.is !== 'Finished' || !needsWitness(run, own.result)) return own
  const witnesses = witnessesOf(run.node, reconcile)
  const witness = witnesses[(round - 1) % witnesses.length]
  if (witness === undefined) return own
  const occasion = `witness ${run.node.uid} ${run.occasion}`
  const other = runProbePod(
    { ...run, node: witness, occasion, checks: ['Peer'], toward: run.node },
    reconcile,
  )
  // The witness may change, and its pod's deadline with it.
  if (other.is === 'Pending' && !isOverdue(run, occasion, reconcile)) return other
  if (other.is !== 'Finished') return own
  const combined = (outcome: keyof ProbeResult): ProbeResult['passed'] => [
    ...own.result[outcome],
    ...other.result[outcome].filter((check) => check === 'Peer'),
  ]
  return { is: 'Finished', result: { passed: combined('passed'), failed: combined('failed') } }
}

function isOverdue(run: ProbeRun, occasion: string, { timers }: Reconcile): boolean {
  const limitMs = probeLimitMs(run)
  return limitMs !== undefined && timers.elapsed('probing', occasion, limitMs)
}

function needsWitness({ checks }: ProbeRun, { passed, failed }: ProbeResult): boolean {
  const wasTried = passed.includes('Peer') || failed.includes('Peer')
  return checks.includes('Peer') && !wasTried && passed.includes('DNS')
}

/** Drover starts no pod on a node that no Plan selects, or that an operator has set aside. */
function witnessesOf(probed: NodeView, { cluster, rollouts }: Reconcile): NodeView[] {
  const plans = [...rollouts.values()]
  return cluster.nodes
    .filter((node) => node.name !== probed.name && isLinuxMachine(node) && isReliablePeer(node))
    .filter((node) => !node.unschedulable && !isNodeOnHold(node))
    .filter((node) => plans.some(({ selected }) => selected.has(node.name)))
    .toSorted(inOrder(firstIf(isLabeledServer), (a, b) => (a.name < b.name ? -1 : 1)))
}
