/** Lists Deployments, DaemonSets and StatefulSets, and counts their pods. */
import { TransportError } from '../../base/errors.ts'
import { plural } from '../../base/text.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { DaemonSet, Deployment, PodTemplateSpec } from '../../kube/objects/types.ts'
import { CALICO_NAMESPACES } from '../../rollout/health/add-on-faults.ts'
import type { WorkloadFault } from '../../rollout/health/not-returned.ts'
import type { AddOn, AddOnFault, Unread } from '../../rollout/reconcile/add-ons.ts'
import { readBoundedList } from './bounded-list.ts'
import { originOf } from './bundled.ts'
import { isRefusal } from './reader.ts'

export const ADD_ON_NAMESPACE = 'kube-system'

export const WORKLOAD_KINDS = ['Deployment', 'DaemonSet', 'StatefulSet'] as const

type WorkloadKind = (typeof WORKLOAD_KINDS)[number]

/** The fields of Deployments, StatefulSets and DaemonSets that count pods. */
interface RawWorkload {
  readonly metadata?: Deployment['metadata']
  readonly spec?: {
    readonly replicas?: number
    readonly template?: PodTemplateSpec
    readonly updateStrategy?: { readonly type?: string }
  }
  readonly status?: Partial<Deployment['status'] & DaemonSet['status']>
}

export interface Workload extends AddOn, Pick<AddOnFault, 'nodeSelector' | 'tolerations'> {
  readonly desired: number
  readonly available: number
  /** How many pods have the newest revision; undefined unless a rolling update is unfinished. */
  readonly updated: number | undefined
  /** Pods that a rolling update has added to the desired ones. */
  readonly surge: number
}

export interface WorkloadList {
  readonly workloads: readonly Workload[]
  readonly unread?: Unread
}

type Obstacle = Pick<Unread, 'cause' | 'why'>

/** Tenants can make the list of all namespaces as large as they like. */
const LIMITS = { maxItems: 2_000, maxBytes: 8_000_000 }

const TOO_LARGE: Obstacle = { cause: 'TooLarge', why: 'the list of all namespaces is too large' }

const pathOf = (kind: WorkloadKind, scope = ''): string =>
  `/apis/apps/v1${scope}/${kind.toLowerCase()}s`

/**
 * Lists all namespaces in one request if it can. Otherwise it lists those that are known to matter,
 * or only kube-system, as older roles allow.
 *
 * @param added the namespaces that policies add
 * @param known why the list of all namespaces need not be tried
 */
export async function listWorkloads(
  client: Client,
  kind: WorkloadKind,
  added: readonly string[],
  known?: Obstacle,
): Promise<WorkloadList> {
  const all = known ?? (await listEverywhere(client, kind))
  if ('workloads' in all) return all
  const further = all.cause === 'TooLarge' ? [...CALICO_NAMESPACES, ...added] : []
  const except = [...new Set([ADD_ON_NAMESPACE, ...further])]
  const reduce = (raw: RawWorkload): Workload | undefined => workloadOf(kind, raw)
  const options = { pageSize: 250, maxBytes: LIMITS.maxBytes }
  const lists: Workload[][] = []
  for (const namespace of except)
    lists.push(await listReduced(client, pathOf(kind, `/namespaces/${namespace}`), reduce, options))
  return { workloads: lists.flat(), unread: { ...all, kind, except } }
}

async function listEverywhere(
  client: Client,
  kind: WorkloadKind,
): Promise<WorkloadList | Obstacle> {
  try {
    const items = await readBoundedList<RawWorkload>(client, pathOf(kind), LIMITS)
    return items ? { workloads: items.flatMap((raw) => workloadOf(kind, raw) ?? []) } : TOO_LARGE
  } catch (error) {
    if (isRefusal(error)) return { cause: 'Refused', why: error.serverMessage }
    if (error instanceof TransportError && error.code === 'TooLong') return TOO_LARGE
    throw error
  }
}

function workloadOf(kind: WorkloadKind, raw: RawWorkload): Workload | undefined {
  const { metadata = {}, spec, status = {} } = raw
  if (metadata.deletionTimestamp !== undefined) return undefined
  const desired = status.desiredNumberScheduled ?? spec?.replicas ?? 0
  const available = status.numberAvailable ?? status.availableReplicas ?? 0
  const updated = status.updatedNumberScheduled ?? status.updatedReplicas ?? 0
  const pods = status.replicas ?? desired
  const isRolling =
    spec?.updateStrategy?.type !== 'OnDelete' && updated < Math.max(desired, pods) && desired > 0
  // A DaemonSet counts only the oldest pod on each node, so its surge shows only in `updated`
  // (kubernetes/pkg/controller/daemon, updateDaemonSetStatus).
  const added = kind === 'DaemonSet' ? Number(available >= desired) : Math.max(0, pods - desired)
  return {
    kind,
    namespace: metadata.namespace === ADD_ON_NAMESPACE ? undefined : metadata.namespace,
    name: metadata.name ?? '',
    origin: originOf(metadata),
    createdAt: Date.parse(metadata.creationTimestamp ?? '') || 0,
    desired,
    available,
    updated: isRolling ? updated : undefined,
    surge: isRolling ? added : 0,
    nodeSelector: spec?.template?.spec?.nodeSelector,
    tolerations: spec?.template?.spec?.tolerations,
  }
}

export function workloadFault({ desired, surge, ...workload }: Workload): WorkloadFault[] {
  const { kind, namespace = ADD_ON_NAMESPACE, name, available } = workload
  const missing = desired + surge - available
  if (missing <= 0) return []
  const what =
    available < desired
      ? `${available} of ${plural(desired, 'pod')} available`
      : 'new pods that do not become available'
  return [{ ...workload, missing, surge, message: `${kind} ${namespace}/${name} has ${what}` }]
}
