/** Which workload a pod belongs to. All ReplicaSets of a Deployment are one workload. */
import {
  ANNOTATION_DETACHED_FROM,
  LABEL_DETACHED,
  LABEL_TEMPLATE_HASH,
  WORKLOAD_ID,
} from '../../api/policy/workloads.ts'
import type { OwnerReference, Pod } from '../../kube/objects/types.ts'
import type { ReplicaSetOfPod, WorkloadID } from '../reconcile/workload.ts'

export const isDetachedPod = ({ metadata }: Pod): boolean =>
  metadata?.labels?.[LABEL_DETACHED] !== undefined &&
  metadata.labels[LABEL_TEMPLATE_HASH] === undefined

/** For a detached pod, the controller that it had. */
export function originalControllerOf(pod: Pod): OwnerReference | undefined {
  const { ownerReferences, annotations } = pod.metadata ?? {}
  const current = ownerReferences?.find(({ controller }) => controller === true)
  if (current !== undefined || !isDetachedPod(pod)) return current
  const [, name, uid] =
    /^([-.a-z0-9]{1,253})\/([-\w]{1,63})$/.exec(annotations?.[ANNOTATION_DETACHED_FROM] ?? '') ?? []
  if (name === undefined || uid === undefined) return undefined
  return { apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid, controller: true }
}

/** A Deployment names each ReplicaSet after itself and the hash (pkg/controller/deployment). */
export function replicaSetOf(pod: Pod): ReplicaSetOfPod | undefined {
  const owner = originalControllerOf(pod)
  const labels = pod.metadata?.labels ?? {}
  const hash = labels[LABEL_TEMPLATE_HASH] ?? labels[LABEL_DETACHED]
  if (owner?.kind !== 'ReplicaSet' || hash === undefined) return undefined
  return owner.name.endsWith(`-${hash}`) ? { name: owner.name, uid: owner.uid, hash } : undefined
}

/** Undefined for the pods of Jobs, DaemonSets and operators, and for those without an owner. */
export function workloadOfPod(pod: Pod): WorkloadID | undefined {
  const owner = originalControllerOf(pod)
  if (owner?.apiVersion !== 'apps/v1') return undefined
  const namespace = pod.metadata?.namespace ?? ''
  const set = replicaSetOf(pod)
  const id =
    set === undefined
      ? `${owner.kind}/${namespace}/${owner.name}`
      : `Deployment/${namespace}/${set.name.slice(0, -set.hash.length - 1)}`
  return WORKLOAD_ID.test(id) ? id : undefined
}

/** The API server accepts any text in an owner reference. */
const MAX_OWNER_LENGTH = 200

/** What a pod has in common with its replacement, whoever creates that. */
export function podOwnerID(pod: Pod): string {
  const { kind = 'Pod', name = pod.metadata?.name } = originalControllerOf(pod) ?? {}
  return (
    workloadOfPod(pod) ?? `${kind}/${pod.metadata?.namespace}/${name}`.slice(0, MAX_OWNER_LENGTH)
  )
}

/** Such as `Deployment default/shop`. */
export const workloadText = (id: WorkloadID): string => id.replace('/', ' ')

export const volumeClaimsOf = ({ spec }: Pod): string[] =>
  spec?.volumes?.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []) ??
  []
