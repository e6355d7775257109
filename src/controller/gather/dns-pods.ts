/** Reads the cluster's Ready DNS pods, which are the peers of the network probe. */
import { podReady } from '../../kube/objects/pod-disruption-budget.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { DnsPod } from '../../rollout/reconcile/questions.ts'
import { ANNOTATION_MIRROR_POD } from '../../rollout/stages/drain/filters.ts'
import type { Reader, Sources } from './reader.ts'

/**
 * RKE2's CIS policies admit traffic to the pods with this label (rke2, pkg/rke2/np.go). The first
 * page has enough peers.
 */
const QUERY = {
  labelSelector: 'k8s-app=kube-dns',
  fieldSelector: 'status.phase=Running',
  limit: '20',
}

/** A kubelet reports it, and it becomes an argument of another node's pod. */
const ADDRESS = /^[\da-f.:]{2,45}$/i

export function dnsPodsReader({ client }: Sources): Reader<'dnsPods'> {
  return {
    brief: true,
    async read() {
      const { items } = await client.get<{ items?: readonly Pod[] | null }>(
        '/api/v1/namespaces/kube-system/pods',
        { query: QUERY },
      )
      return (items ?? []).filter(isServing).flatMap(addressOf)
    },
  }
}

/** Any kubelet can create a mirror pod. */
const isServing = (pod: Pod): boolean =>
  pod.metadata?.deletionTimestamp === undefined &&
  pod.metadata?.annotations?.[ANNOTATION_MIRROR_POD] === undefined &&
  podReady(pod)

function addressOf({ spec, status }: Pod): DnsPod[] {
  const address = status?.podIP ?? ''
  return ADDRESS.test(address) ? [{ node: spec?.nodeName ?? '', address }] : []
}
