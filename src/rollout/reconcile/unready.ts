/**
 * A rollback also repairs nodes that are not Ready, as long as their kubelets report. Such a kubelet
 * still starts pods on the host's network, even without a network plugin (`SyncPod` in
 * pkg/kubelet/kubelet.go), and Drover's Jobs and pull pods use that network.
 */
import type { Plan } from '../../api/plan/plan.ts'
import type { Toleration } from '../../kube/objects/types.ts'
import type { NodeView } from './cluster-state.ts'
import { awaitsRollback, type Rollout } from './rollout.ts'

export const NOT_READY_TAINT = 'node.kubernetes.io/not-ready'

/** Without an effect or a time limit, or the pod would be evicted after five minutes. */
const WITHOUT_NETWORK: readonly Toleration[] = [
  NOT_READY_TAINT,
  'node.kubernetes.io/network-unavailable',
  'node.cilium.io/agent-not-ready',
].map((key) => ({ key, operator: 'Exists' }))

/** Kubernetes changes Ready from False to Unknown when the heartbeats stop. */
export const repairsUnready = (rollout: Rollout, node: NodeView): boolean =>
  node.ready === 'False' && awaitsRollback(rollout, node)

/** They come first, because the first matching toleration sets the time limit. */
export const withTolerations = (plan: Plan, added: readonly Toleration[]): Plan => ({
  ...plan,
  spec: { ...plan.spec, tolerations: [...added, ...(plan.spec.tolerations ?? [])] },
})

/** The Plan with the tolerations that its pods get. They are the same on all nodes. */
export const planOfPods = ({ plan, operation }: Rollout): Plan =>
  operation.repairs ? withTolerations(plan, WITHOUT_NETWORK) : plan
