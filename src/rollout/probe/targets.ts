/** Chooses what a new probe pod can try. */
import type { ProbeCheck, ProbeRequest } from '../../api/probe.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'

const MAX_PEERS = 3
const MAX_AGE_MS = 5_000

/**
 * Leaves out the checks that no pod could answer: DNS may be Pending because of this very cordon.
 * Returns undefined until the DNS pods are read.
 */
export function probeTargets(
  node: NodeView,
  wanted: readonly ProbeCheck[],
  reconcile: Reconcile,
): Omit<ProbeRequest, 'tryMs'> | undefined {
  const answer = reconcile.ask('dnsPods', '', MAX_AGE_MS)
  if (answer?.ok !== true) return undefined
  const peers = answer.value
    .filter((pod) => pod.node !== node.name && isReliable(reconcile.nodeNamed(pod.node)))
    .slice(0, MAX_PEERS)
    .map(({ address }) => address)
  const isPossible: Record<ProbeCheck, boolean> = {
    Start: true,
    Service: true,
    DNS: peers.length > 0 || answer.value.some((pod) => pod.node === node.name),
    Peer: peers.length > 0,
  }
  return { checks: wanted.filter((check) => isPossible[check]), peers }
}

/** Silence from a node that is restarting or broken says nothing about the one that asks. */
function isReliable(node: NodeView | undefined): boolean {
  if (node?.ready !== 'True') return false
  const { work, past = {} } = recordOf(node)
  const isRestarting = work?.startedAt !== undefined && work.provenAt === undefined
  return !isRestarting && Object.values(past).every(({ reason }) => reason !== 'NetworkBroken')
}
