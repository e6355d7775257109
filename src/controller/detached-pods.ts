/** The patches that take a pod out of its ReplicaSet and put it back. */
import { FIELD_MANAGER } from '../api/names.ts'
import { ANNOTATION_DETACHED_FROM, LABEL_DETACHED, LABEL_TEMPLATE_HASH } from '../api/workloads.ts'
import type { Client } from '../kube/client/client.ts'
import type { Ref } from '../rollout/reconcile/cluster-state.ts'
import type { WorkloadPod } from '../rollout/reconcile/workload.ts'

const OPTIONS = { fieldManager: FIELD_MANAGER, timeoutMs: 15_000 }

async function patchMetadata(client: Client, pod: WorkloadPod, metadata: object): Promise<void> {
  const { namespace, name, uid, resourceVersion } = pod
  const patch = { metadata: { uid, resourceVersion, ...metadata } }
  await client.mergePatch(`/api/v1/namespaces/${namespace}/pods/${name}`, patch, OPTIONS)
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
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Deployment', name, uid }],
  })
}

/** The ReplicaSet then removes its surplus pod. If it is gone, the garbage collector deletes this one. */
export async function sendReattach(client: Client, pod: WorkloadPod): Promise<void> {
  if (pod.replicaSet === undefined) return
  const { name, uid, hash } = pod.replicaSet
  await patchMetadata(client, pod, {
    labels: { [LABEL_TEMPLATE_HASH]: hash, [LABEL_DETACHED]: null },
    annotations: { [ANNOTATION_DETACHED_FROM]: null },
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid, controller: true }],
  })
}
