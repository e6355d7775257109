/**
 * Probes a node while the payload is still watching it. Only a complete success counts, because the
 * node may not have finished starting. Without a pod of kube-proxy, as on K3s, the API would not
 * show a restart after the probe, so there is none.
 */
import type { ProbeCheck } from '../../api/pods/probe.ts'
import type { Work } from '../../api/state/record.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { componentDown, outdatedImage } from '../reconcile/control-plane.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { probeNode } from './probe-node.ts'

const TRY_MS = 20_000

export interface EarlyProbe {
  readonly node: NodeView
  readonly work: Work
  readonly checks: readonly ProbeCheck[]
  readonly isPayloadRunning: boolean
}

/** Starts or continues the probe, and returns whether it has passed with what the node runs now. */
export function runEarlyProbe(probe: EarlyProbe, reconcile: Reconcile): boolean {
  const { node, checks, isPayloadRunning } = probe
  const occasion = occasionOf(probe, reconcile)
  if (occasion === undefined) return false
  const hasBegun = reconcile.timers.peek('probing', occasion) !== undefined
  if (!hasBegun && !isPayloadRunning) return false
  reconcile.timers.keepRunning('probing', occasion)
  const run = { node, occasion, checks, tryMs: TRY_MS, startMs: undefined, rejectedMs: 0 }
  const state = probeNode(run, reconcile)
  return state.is === 'Finished' && checks.every((check) => state.result.passed.includes(check))
}

/**
 * Undefined until the new kube-proxy runs. A new kubelet gives the pod another revision.
 */
function occasionOf({ node, work }: EarlyProbe, reconcile: Reconcile): string | undefined {
  if (node.ready !== 'True' || componentDown(node, reconcile) !== undefined) return undefined
  const proxy = reconcile.staticPod(node.name, 'kube-proxy')
  const before = work.staticPods?.pods['kube-proxy']
  if (proxy?.ready !== true || proxy.startedAt === before?.startedAt) return undefined
  // The pod that replaces this one would need another probe.
  if (before?.followsKubelet === true && outdatedImage(proxy, node) !== undefined) return undefined
  return `early ${work.jobUID} ${node.bootID} ${proxy.revision} ${proxy.startedAt}`
}
