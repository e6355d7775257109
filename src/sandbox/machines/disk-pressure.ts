/** How a kubelet with DiskPressure treats pods (Kubernetes, pkg/kubelet/eviction). */
import type { Pod, PodStatus } from '../../kube/objects/types.ts'

export const REJECTED_FOR_DISK: PodStatus = {
  phase: 'Failed',
  reason: 'Evicted',
  message: 'Pod was rejected: The node had condition: [DiskPressure]. ',
}

export const EVICTED_FOR_DISK: PodStatus = {
  phase: 'Failed',
  reason: 'Evicted',
  message: 'The node was low on resource: ephemeral-storage. ',
}

const CRITICAL_CLASSES = ['system-node-critical', 'system-cluster-critical']

/** The sandbox's DaemonSets stand for the add-ons of a cluster, which have such a class. */
export const isCriticalPod = ({ metadata, spec }: Pod): boolean =>
  CRITICAL_CLASSES.includes(spec?.priorityClassName ?? '') ||
  metadata?.ownerReferences?.some(({ kind }) => kind === 'DaemonSet') === true
