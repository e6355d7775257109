/** The mirror pods of etcd and kube-apiserver, which RKE2 runs as static pods. K3s has none. */
import type { Pod } from 'kubernetes-types/core/v1.d.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Component, StaticPodView } from '../../rollout/reconcile/cluster-state.ts'

const NAMESPACE = 'kube-system'

export const STATIC_PODS = {
  namespace: NAMESPACE,
  path: `/api/v1/namespaces/${NAMESPACE}/pods`,
  query: { labelSelector: 'tier=control-plane,component in (etcd,kube-apiserver)' },
} as const

export function staticPodView(raw: JsonObject): StaticPodView | undefined {
  const { metadata, spec, status } = raw as Pod
  if (metadata?.name === undefined || spec?.nodeName === undefined) return undefined
  const [container] = status?.containerStatuses ?? []
  const waiting = container?.state?.waiting
  return {
    name: metadata.name,
    // The kubelet of another node could give its pod any name, but cannot bind it to this node.
    node: spec.nodeName,
    component: metadata.labels?.['component'] as Component,
    image: spec.containers[0]?.image ?? '',
    revision: `${metadata.annotations?.['kubernetes.io/config.hash'] ?? ''} ${status?.startTime ?? ''}`,
    ready: metadata.deletionTimestamp === undefined && status?.conditions?.some(isReady) === true,
    waiting:
      waiting === undefined
        ? undefined
        : { reason: waiting.reason ?? '', message: waiting.message ?? '' },
  }
}

const isReady = ({ type, status }: { readonly type: string; readonly status: string }): boolean =>
  type === 'Ready' && status === 'True'
