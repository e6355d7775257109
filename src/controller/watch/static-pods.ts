/** The mirror pods of RKE2's static pods. K3s has none. */
import type { JsonObject } from '../../base/json.ts'
import { bounded } from '../../base/plain-text.ts'
import { COMPONENTS } from '../../kube/objects/node-config.ts'
import type { ContainerStatus, Pod } from '../../kube/objects/types.ts'
import type { StaticPodView } from '../../rollout/reconcile/cluster-state.ts'

const NAMESPACE = 'kube-system'

export const STATIC_PODS = {
  namespace: NAMESPACE,
  path: `/api/v1/namespaces/${NAMESPACE}/pods`,
  /** Only what the guards need. These pods are few, however large the cluster is. */
  query: { labelSelector: 'tier=control-plane,component in (etcd,kube-apiserver)' },
  /** Also what verification needs, which is one pod for each agent. */
  queryAll: { labelSelector: `tier=control-plane,component in (${COMPONENTS.join(',')})` },
} as const

/** A worker's kubelet writes these texts, and they are kept in memory and in its record. */
const MAX_TEXT_LENGTH = 256

export function staticPodView(raw: JsonObject): StaticPodView | undefined {
  const { metadata, spec, status } = raw as Pod
  if (metadata?.name === undefined || spec?.nodeName === undefined) return undefined
  const component = COMPONENTS.find((name) => name === metadata.labels?.['component'])
  // A second scheduler or a vendor's cloud controller may have the same labels.
  if (component === undefined || metadata.name !== `${component}-${spec.nodeName}`) return undefined
  const manifest = bounded(
    metadata.annotations?.['kubernetes.io/config.hash'] ?? '',
    MAX_TEXT_LENGTH,
  )
  const [container] = status?.containerStatuses ?? []
  const waiting = container?.state?.waiting
  return {
    name: metadata.name,
    // The kubelet of another node could give its pod any name, but cannot bind it to this node.
    node: spec.nodeName,
    component,
    image: spec.containers[0]?.image ?? '',
    revision: `${manifest} ${status?.startTime ?? ''}`,
    manifest,
    startedAt: container?.state?.running?.startedAt ?? '',
    lastFailure: lastFailureOf(container),
    ready: metadata.deletionTimestamp === undefined && status?.conditions?.some(isReady) === true,
    ...(container?.ready === true && status?.conditions?.some(isReset) === true
      ? { wasReady: true }
      : {}),
    waiting:
      waiting === undefined
        ? undefined
        : {
            reason: bounded(waiting.reason ?? '', MAX_TEXT_LENGTH),
            message: bounded(waiting.message ?? '', MAX_TEXT_LENGTH),
          },
  }
}

function lastFailureOf(container: ContainerStatus | undefined): StaticPodView['lastFailure'] {
  const ended = container?.state?.terminated ?? container?.lastState?.terminated
  if (ended === undefined || ended.exitCode === 0) return undefined
  const ranMs = Date.parse(ended.finishedAt ?? '') - Date.parse(ended.startedAt ?? '')
  return { exitCode: ended.exitCode, ranMs: Number.isNaN(ranMs) ? 0 : ranMs }
}

const isReset = ({ type, status }: { readonly type: string; readonly status: string }): boolean =>
  type === 'Ready' && status === 'False'

const isReady = ({ type, status }: { readonly type: string; readonly status: string }): boolean =>
  type === 'Ready' && status === 'True'
