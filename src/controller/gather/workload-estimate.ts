/** Estimates a workload from its pods, for the user of a command who may list only those. */
import { getOrSet } from '../../base/cached.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { PresentWorkload, WorkloadID } from '../../rollout/reconcile/workload.ts'
import { workloadOfPod } from '../../rollout/workloads/identity.ts'
import { presentWorkload } from './workload.ts'
import { workloadPod } from './workload-pod.ts'

/** Lists each namespace once. `now` is the wall-clock time. */
export function createWorkloadEstimator(
  client: Client,
  now: number,
): (id: WorkloadID) => Promise<PresentWorkload> {
  const reduce = (pod: Pod) => ({ owner: workloadOfPod(pod), pod: workloadPod(pod, now) })
  const byNamespace = new Map<string, Promise<ReturnType<typeof reduce>[]>>()
  return async (id) => {
    const [, namespace = '', name = ''] = id.split('/')
    const all = await getOrSet(byNamespace, namespace, () =>
      listReduced(client, `/api/v1/namespaces/${namespace}/pods`, reduce),
    )
    const pods = all.filter(({ owner }) => owner === id).flatMap(({ pod }) => pod ?? [])
    const wanted = pods.filter(
      ({ isDetached, condition }) => !isDetached && condition.is !== 'Terminating',
    )
    return {
      ...presentWorkload({ metadata: { namespace, name } }, pods),
      desired: Math.max(1, wanted.length),
      // If the controller could start a replacement first, it would already have done so.
      surgeObstacle: 'you may not read its strategy or Services',
    }
  }
}
