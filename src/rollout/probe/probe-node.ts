/**
 * Tries the checks of one node once. If all DNS pods are on that node, its own pod has no peer.
 * Pods on other nodes, the witnesses, then send the query in the other direction.
 */
import { PROBE_CHECKS, type ProbeCheck, type ProbeResult } from '../../api/pods/probe.ts'
import { firstIf, inOrder } from '../../base/order.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLabeledServer, isLinuxMachine, isNodeOnHold } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { probeLimitMs, type ProbePodState, type ProbeRun, runProbePod } from './run-pod.ts'
import { isReliablePeer, probeTargets } from './targets.ts'

/** One answer is enough, so a witness that is broken itself neither fails nor excuses the node. */
const MAX_WITNESSES = 3

export function probeNode(run: ProbeRun, reconcile: Reconcile): ProbePodState {
  const own = runProbePod(run, reconcile)
  if (own.is !== 'Finished' || !needsWitness(run, own.result)) return own
  const occasion = `witness ${run.node.uid} ${run.occasion}`
  const states = witnessesOf(run.node, reconcile)
    .slice(0, MAX_WITNESSES)
    .map((node) =>
      runProbePod({ ...run, node, occasion, checks: ['Peer'], toward: run.node }, reconcile),
    )
  const results = states.flatMap((state) => (state.is === 'Finished' ? state.result : []))
  const { passed, failed } = own.result
  if (results.some((result) => result.passed.includes('Peer')))
    return { is: 'Finished', result: { passed: [...passed, 'Peer'], failed } }
  // The witnesses may change, and their pods' deadlines with them.
  if (states.some(({ is }) => is === 'Pending') && !isOverdue(run, occasion, reconcile))
    return { is: 'Pending' }
  if (results.some((result) => result.failed.includes('Peer')))
    return { is: 'Finished', result: { passed, failed: [...failed, 'Peer'] } }
  return own
}

/** What a new probe of the node would try, with witnesses. Undefined until the DNS pods are read. */
export function possibleChecks(
  node: NodeView,
  reconcile: Reconcile,
): readonly ProbeCheck[] | undefined {
  const own = probeTargets({ node, checks: PROBE_CHECKS }, reconcile)?.checks
  if (own === undefined) return undefined
  return own.includes('DNS') && witnessesOf(node, reconcile).length > 0 ? PROBE_CHECKS : own
}

function isOverdue(run: ProbeRun, occasion: string, { timers }: Reconcile): boolean {
  const limitMs = probeLimitMs(run)
  return limitMs !== undefined && timers.keepAndCheckElapsed('probing', occasion, limitMs)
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
    .toSorted(inOrder<NodeView>(firstIf(isLabeledServer), (a, b) => (a.name < b.name ? -1 : 1)))
}
