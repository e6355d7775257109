/** Reads the pods for which the scheduler has found no node, whoever owns them. */
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { UnschedulablePod } from '../../rollout/reconcile/workload.ts'
import { podOwnerID } from '../../rollout/workloads/identity.ts'
import type { Reader, Sources } from './reader.ts'
import { workloadPod } from './workload-pod.ts'

const OPTIONS = { query: { fieldSelector: 'spec.nodeName=' }, pageSize: 100, maxBytes: 4_000_000 }

function unschedulablePod(raw: Pod): UnschedulablePod | undefined {
  const pod = workloadPod(raw, 0)
  if (pod?.condition.is !== 'Unschedulable') return undefined
  const { namespace, name, createdAt } = pod
  return { namespace, name, createdAt, owner: podOwnerID(raw) }
}

export function unschedulablePodsReader({ client }: Sources): Reader<'unschedulablePods'> {
  return {
    brief: true,
    slow: true,
    read: () => listReduced(client, '/api/v1/pods', unschedulablePod, OPTIONS),
  }
}
