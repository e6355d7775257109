/** Chooses what a new probe pod can try. */
import type { ProbeCheck, ProbeRequest } from '../../api/pods/probe.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'

const MAX_PEERS = 3
const MAX_AGE_MS = 5_000

export interface ProbeSubject {
  /** Where the pod runs. */
  readonly node: NodeView
  readonly checks: readonly ProbeCheck[]
  /** For a witness, the node whose DNS pods it has to reach. */
  readonly toward?: NodeView
}

/**
 * Leaves out the checks that no pod could answer: DNS may be Pending because of this very cordon.
 * Returns undefined until the DNS pods are read.
 */
export function probeTargets(
  { node, checks: wanted, toward }: ProbeSubject,
  reconcile: Reconcile,
): Omit<ProbeRequest, 'tryMs'> | undefined {
  const answer = reconcile.ask('dnsPods', '', MAX_AGE_MS)
  if (answer?.is !== 'Ok') return undefined
  function isPeer(name: string): boolean {
    if (toward !== undefined) return name === toward.name
    return name !== node.name && isReliablePeer(reconcile.nodeNamed(name))
  }
  const peers = answer.value
    .filter((pod) => isPeer(pod.node))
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
export function isReliablePeer(node: NodeView | undefined): boolean {
  if (node?.ready !== 'True') return false
  const { work, past = {} } = recordOf(node)
  const isRestarting = work?.startedAt !== undefined && work.provenAt === undefined
  return !isRestarting && Object.values(past).every(({ reason }) => reason !== 'NetworkBroken')
}
