/** The patches that take a pod out of its ReplicaSet and put it back. */
import {
  ANNOTATION_DETACHED_FROM,
  ANNOTATION_RETIRED,
  LABEL_DETACHED,
  LABEL_TEMPLATE_HASH,
} from '../api/policy/workloads.ts'
import type { Client } from '../kube/client/client.ts'
import { listReduced } from '../kube/client/list-reduced.ts'
import type { Pod } from '../kube/objects/types.ts'
import type { Ref } from '../rollout/reconcile/cluster-state.ts'
import type { WorkloadPod } from '../rollout/reconcile/workload.ts'
import { workloadOfPod } from '../rollout/workloads/identity.ts'
import { isLastResort } from '../rollout/workloads/reattach.ts'
import { PATCH_OPTIONS } from './act/write.ts'
import { workloadPod } from './gather/workload-pod.ts'

async function patchMetadata(client: Client, pod: WorkloadPod, metadata: object): Promise<void> {
  const { namespace, name, uid, resourceVersion } = pod
  const patch = { metadata: { uid, resourceVersion, ...metadata } }
  await client.mergePatch(`/api/v1/namespaces/${namespace}/pods/${name}`, patch, PATCH_OPTIONS)
}

/** The Deployment owns the pod meanwhile, so that deleting it deletes the pod even without Drover. */
export async function sendDetach(
  client: Client,
  pod: WorkloadPod,
  { name, uid }: Ref,
): Promise<void> {
  const { replicaSet } = pod
  if (replicaSet === undefined) return
  await patchMetadata(client, pod, {
    labels: { [LABEL_TEMPLATE_HASH]: null, [LABEL_DETACHED]: replicaSet.hash },
    annotations: { [ANNOTATION_DETACHED_FROM]: `${replicaSet.name}/${replicaSet.uid}` },
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Deployment', name, uid }, ...pod.otherOwners],
  })
}

export const sendRetire = (
  client: Client,
  pod: WorkloadPod,
  labels: readonly string[],
): Promise<void> =>
  patchMetadata(client, pod, {
    labels: Object.fromEntries(labels.map((key) => [key, null])),
    annotations: { [ANNOTATION_RETIRED]: 'true' },
  })

/** The ReplicaSet then removes its surplus pod. If it is gone, the garbage collector deletes this one. */
export async function sendReattach(client: Client, pod: WorkloadPod): Promise<void> {
  if (pod.replicaSet === undefined) return
  const { name, uid, hash } = pod.replicaSet
  await patchMetadata(client, pod, {
    labels: { [LABEL_TEMPLATE_HASH]: hash, [LABEL_DETACHED]: null },
    annotations: { [ANNOTATION_DETACHED_FROM]: null },
    ownerReferences: [
      { apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid, controller: true },
      ...pod.otherOwners,
    ],
  })
}

/** `isLastResort` for a caller that has not read the Deployment. */
export async function isOnlyWorkingPod(client: Client, detached: Pod): Promise<boolean> {
  const { namespace, uid } = detached.metadata ?? {}
  const pods = await listReduced(client, `/api/v1/namespaces/${namespace}/pods`, (pod: Pod) =>
    workloadOfPod(pod) === workloadOfPod(detached) ? workloadPod(pod, 0) : undefined,
  )
  return pods.some((pod) => pod.uid === uid && isLastResort(pod, pods))
}
