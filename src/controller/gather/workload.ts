/** Reads one workload and its pods. Nothing is watched, so the cost follows what the drains move. */
import { LABEL_DETACHED } from '../../api/policy/workloads.ts'
import { getOrSet } from '../../base/cached.ts'
import { bounded } from '../../base/plain-text.ts'
import { isForbidden } from '../../kube/client/api-error.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { compileLabelSelector, formatSelector } from '../../kube/objects/selector.ts'
import type { Deployment, Pod, Probe, StatefulSet } from '../../kube/objects/types.ts'
import type { PresentWorkload, WorkloadPod } from '../../rollout/reconcile/workload.ts'
import { isCrashingPod } from '../../rollout/workloads/crashes.ts'
import { workloadOfPod } from '../../rollout/workloads/identity.ts'
import {
  hashSelectedBy,
  optOutOf,
  SERVICE_OBSTACLE,
  strategyObstacle,
} from '../../rollout/workloads/replace-first.ts'
import { originOf } from './bundled.ts'
import type { Reader, Sources } from './reader.ts'
import { MAX_POD_REASON_LENGTH, workloadPod } from './workload-pod.ts'

/** The Ready pods of a workload that has more are counted by its status. */
const MAX_LISTED_PODS = 50

const PAGES = { pageSize: 100, maxBytes: 4_000_000 }

/** An API server that is starting answers 403 for a moment. */
const FORBIDDEN_MS = 20_000

const SERVICES_MAX_AGE_MS = 30_000

const forbiddenText = (resource: string): string =>
  `the controller may not list ${resource}; reapply Drover's manifests`

export function workloadReader({ client, process: { clock } }: Sources): Reader<'workload'> {
  const forbiddenSince = new Map<string, number>()
  const services = new Map<string, { at: number; hashes: readonly string[] | 'Forbidden' }>()

  async function unlessForbidden<T>(resource: string, list: Promise<T>): Promise<T | 'Forbidden'> {
    try {
      const result = await list
      forbiddenSince.delete(resource)
      return result
    } catch (error) {
      if (!isForbidden(error)) throw error
      const now = clock.mono()
      if (now - getOrSet(forbiddenSince, resource, () => now) < FORBIDDEN_MS) throw error
      return 'Forbidden'
    }
  }

  async function serviceObstacle(
    namespace: string,
    pods: readonly WorkloadPod[],
  ): Promise<string | undefined> {
    for (const [key, { at }] of services)
      if (clock.mono() - at > SERVICES_MAX_AGE_MS) services.delete(key)
    let hashes = services.get(namespace)?.hashes
    if (hashes === undefined) {
      const path = `/api/v1/namespaces/${namespace}/services`
      hashes = await unlessForbidden('services', listReduced(client, path, hashSelectedBy, PAGES))
      services.set(namespace, { at: clock.mono(), hashes })
    }
    if (hashes === 'Forbidden') return forbiddenText('services')
    const isSelected = pods.some(({ replicaSet }) => hashes.includes(replicaSet?.hash ?? ''))
    return isSelected ? SERVICE_OBSTACLE : undefined
  }

  function listPods(id: string, query: Record<string, string>): Promise<WorkloadPod[]> {
    const [, namespace] = id.split('/')
    return listReduced(
      client,
      `/api/v1/namespaces/${namespace}/pods`,
      (pod: Pod) => (workloadOfPod(pod) === id ? workloadPod(pod, clock.wall()) : undefined),
      { ...PAGES, query },
    )
  }

  async function crashingTemplateAt(
    { status }: Pick<StatefulSet, 'status'>,
    pods: readonly WorkloadPod[],
  ): Promise<number | undefined> {
    const pod = pods.find(isCrashingPod)
    if (pod === undefined) return undefined
    // A finished update leaves no trace here (completeRollingUpdate in pkg/controller/statefulset).
    if (pod.replicaSet === undefined)
      return status?.currentRevision === status?.updateRevision ? 0 : undefined
    try {
      const { items } = await client.list<Deployment>(
        `/apis/apps/v1/namespaces/${pod.namespace}/replicasets`,
        { query: { fieldSelector: `metadata.name=${pod.replicaSet.name}` } },
      )
      return Date.parse(items[0]?.metadata?.creationTimestamp ?? '') || undefined
    } catch (error) {
      if (isForbidden(error)) return undefined
      throw error
    }
  }

  return {
    brief: true,
    slow: true,
    async read({ about: id, listsAll = false }) {
      const [kind = '', namespace = '', name = ''] = id.split('/')
      const resource = `${kind.toLowerCase()}s`
      // Older roles allow a list, but no get. The three kinds share the fields that matter here.
      const found = await unlessForbidden(
        resource,
        client.list<Deployment>(`/apis/apps/v1/namespaces/${namespace}/${resource}`, {
          query: { fieldSelector: `metadata.name=${name}` },
        }),
      )
      if (found === 'Forbidden') return { is: 'Forbidden', why: forbiddenText(resource) }
      const [raw] = found.items
      if (raw === undefined || raw.metadata?.deletionTimestamp !== undefined) return { is: 'Gone' }
      const selector = compileLabelSelector(raw.spec?.selector)
      if (selector.is === 'Failed') throw new Error(selector.error)

      const { readyReplicas: ready = 0, replicas = 0 } = raw.status ?? {}
      const isLarge = ready > MAX_LISTED_PODS && !listsAll
      const query = {
        labelSelector: formatSelector(selector.selector),
        ...(isLarge ? { fieldSelector: 'spec.nodeName=' } : {}),
      }
      const pods = await listPods(id, query)
      if (originOf(raw.metadata ?? {}) === 'Release') {
        // The selector does not find a retired pod.
        const detached = await listPods(id, { labelSelector: LABEL_DETACHED })
        pods.push(...detached.filter(({ uid }) => pods.every((pod) => pod.uid !== uid)))
      }
      const isOrdered =
        kind === 'StatefulSet' &&
        (raw.spec as StatefulSet['spec'])?.podManagementPolicy !== 'Parallel'
      const present = {
        ...presentWorkload(raw, pods),
        isOrdered,
        crashingTemplateAt: await crashingTemplateAt(raw as Pick<StatefulSet, 'status'>, pods),
      }
      if (isLarge)
        return {
          ...present,
          unlisted: {
            ready,
            starting: Math.max(0, replicas - ready - pods.length),
            resourceVersion: raw.metadata?.resourceVersion ?? '',
          },
        }
      if (kind !== 'Deployment' || present.surgeObstacle !== undefined) return present
      return { ...present, surgeObstacle: await serviceObstacle(namespace, pods) }
    },
  }
}

export function presentWorkload(
  { metadata = {}, spec, status }: Deployment,
  pods: readonly WorkloadPod[],
): PresentWorkload {
  const { namespace = '', name = '', uid = '' } = metadata
  const { replicas = 1, minReadySeconds = 0, progressDeadlineSeconds = 0 } = spec ?? {}
  const probed = (spec?.template?.spec?.containers ?? []).map(
    ({ startupProbe, readinessProbe }) => probeSeconds(startupProbe) + probeSeconds(readinessProbe),
  )
  const failure = status?.conditions?.find(
    (condition) => condition.type === 'ReplicaFailure' && condition.status === 'True',
  )
  return {
    is: 'Present',
    ref: { namespace, name, uid },
    desired: replicas,
    isAddOn: originOf(metadata) === 'Release',
    selectedLabels: Object.keys(spec?.selector?.matchLabels ?? {}),
    isOrdered: false,
    usesHostNetwork: spec?.template?.spec?.hostNetwork,
    minReadyMs: minReadySeconds * 1000,
    startMs: (Math.max(progressDeadlineSeconds, ...probed) + minReadySeconds) * 1000,
    probeMs: Math.max(0, ...probed) * 1000,
    surgeObstacle: strategyObstacle(spec?.strategy) ?? optOutOf(spec?.template ?? {}),
    replicaFailure: failure && bounded(failure.message ?? '', MAX_POD_REASON_LENGTH),
    pods,
  }
}

function probeSeconds(probe: Probe | undefined): number {
  const { initialDelaySeconds = 0, failureThreshold = 3, periodSeconds = 10 } = probe ?? {}
  return initialDelaySeconds + failureThreshold * periodSeconds
}
