/**
 * Lists the add-ons of a cluster: the workloads in kube-system, and the Jobs that install the
 * charts there. A Job is in the namespace of its HelmChart, and RKE2 and K3s put theirs into
 * kube-system. Source: k3s-io/helm-controller, pkg/controllers/chart/chart.go.
 */
import type { DaemonSet, Deployment } from 'kubernetes-types/apps/v1.d.ts'
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.d.ts'
import { plural } from '../../base/text.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { JobView } from '../../rollout/reconcile/cluster-state.ts'
import type { AddOnFault } from '../../rollout/reconcile/questions.ts'
import { jobView } from '../watch/views.ts'
import { isRefusal, type Reader, type Sources } from './reader.ts'

export const ADD_ON_NAMESPACE = 'kube-system'

export const WORKLOAD_KINDS = ['Deployment', 'DaemonSet', 'StatefulSet'] as const

type WorkloadKind = (typeof WORKLOAD_KINDS)[number]

/** The label of helm-install and helm-delete Jobs. */
const CHART_LABEL = 'helmcharts.helm.cattle.io/chart'

export const addOnsReader = ({ client }: Sources): Reader<'addOns'> => ({
  maxPauseMs: 30_000,
  async read() {
    const lists = await Promise.allSettled([
      listChartJobs(client).then((jobs) => jobs.flatMap(jobFault)),
      ...WORKLOAD_KINDS.map(async (kind) =>
        (await listWorkloads(client, kind)).flatMap(workloadFault),
      ),
    ])
    const faults: AddOnFault[] = []
    // In a fixed order, so that the same refusal is reported each time.
    for (const list of lists) {
      if (list.status === 'fulfilled') faults.push(...list.value)
      else if (isRefusal(list.reason)) return { refused: list.reason.serverMessage }
      else throw list.reason
    }
    return { faults }
  },
})

export const listChartJobs = (client: Client): Promise<JobView[]> =>
  listReduced(client, `/apis/batch/v1/namespaces/${ADD_ON_NAMESPACE}/jobs`, jobView, {
    query: { labelSelector: CHART_LABEL },
  })

/**
 * A Job whose Helm command fails restarts its container up to 1,000 times, so it usually shows as
 * unfinished, not as failed.
 */
function jobFault({ name, complete, failed, deleting }: JobView): AddOnFault[] {
  if (complete || deleting || !name.startsWith('helm-install-')) return []
  const what = failed === undefined ? 'has not finished' : `has failed (${failed.reason})`
  const message = `Job ${ADD_ON_NAMESPACE}/${name} ${what}`
  return [{ kind: 'Job', name, message, missing: 1, available: 0 }]
}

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

export interface Workload extends Pick<AddOnFault, 'nodeSelector' | 'tolerations'> {
  readonly kind: WorkloadKind
  readonly name: string
  readonly desired: number
  readonly available: number
  /** How many pods have the newest revision; undefined unless a rolling update is unfinished. */
  readonly updated: number | undefined
  /** Pods that a rolling update has added to the desired ones. */
  readonly surge: number
}

export const listWorkloads = (client: Client, kind: WorkloadKind): Promise<Workload[]> =>
  listReduced(
    client,
    `/apis/apps/v1/namespaces/${ADD_ON_NAMESPACE}/${kind.toLowerCase()}s`,
    (raw: RawWorkload) => workloadOf(kind, raw),
  )

function workloadOf(kind: WorkloadKind, raw: RawWorkload): Workload | undefined {
  const { metadata, spec, status = {} } = raw
  if (metadata?.deletionTimestamp !== undefined) return undefined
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
    name: metadata?.name ?? '',
    desired,
    available,
    updated: isRolling ? updated : undefined,
    surge: isRolling ? added : 0,
    nodeSelector: spec?.template?.spec?.nodeSelector,
    tolerations: spec?.template?.spec?.tolerations,
  }
}

export const availabilityText = ({ kind, name, available, desired }: Workload): string =>
  `${kind} ${ADD_ON_NAMESPACE}/${name} has ${available} of ${plural(desired, 'pod')} available`

function workloadFault(workload: Workload): AddOnFault[] {
  const { kind, name, desired, available, updated, surge, nodeSelector, tolerations } = workload
  const missing = desired + surge - available
  if (missing <= 0) return []
  const message =
    available < desired
      ? availabilityText(workload)
      : `${kind} ${ADD_ON_NAMESPACE}/${name} has new pods that do not become available`
  return [{ kind, name, message, missing, available, updated, nodeSelector, tolerations }]
}
