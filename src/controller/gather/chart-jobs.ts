/**
 * Lists the Jobs that install HelmCharts. A Job is in the namespace of its HelmChart, and RKE2 and
 * K3s put theirs into kube-system. Sources: k3s-io/helm-controller, pkg/controllers/chart/chart.go;
 * k3s-io/klipper-helm, entry.
 */
import { CHART_NAMESPACE } from '../../api/releases/crd-hazard.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Job, Pod } from '../../kube/objects/types.ts'
import type { JobView } from '../../rollout/reconcile/cluster-state.ts'
import { jobView } from '../watch/views.ts'

const INSTALL_PREFIX = 'helm-install-'

/** The label of helm-install and helm-delete Jobs, and of their pods. */
const CHART_LABEL = 'helmcharts.helm.cattle.io/chart'

export interface ChartJob extends JobView {
  /** The chart that it installs. Empty if it deletes one. */
  readonly chart: string
  /** By the API server's clock. */
  readonly completedAt: number
  /**
   * What becomes of the Job when the API server rejects the chart's objects. From helm-controller
   * v0.16.20 and v0.17.0 on, the restarted container exits with 0, because the failed attempt has
   * changed the release's revision. From v0.16.23 and v0.17.4 on, another Job follows.
   */
  readonly onRejection: 'Retries' | 'Completes' | 'IsReplaced'
  /** Identifies the chart and its values, if the Job `IsReplaced`. */
  readonly configHash: string | undefined
}

export const listChartJobs = (client: Client): Promise<ChartJob[]> =>
  listReduced(client, `/apis/batch/v1/namespaces/${CHART_NAMESPACE}/jobs`, chartJobOf, {
    query: { labelSelector: CHART_LABEL },
  })

function chartJobOf(raw: JsonObject): ChartJob | undefined {
  const view = jobView(raw)
  if (view === undefined) return undefined
  const { spec, status } = raw as Job
  const env = new Map(spec?.template.spec?.containers[0]?.env?.map((one) => [one.name, one.value]))
  return {
    ...view,
    chart: view.name.startsWith(INSTALL_PREFIX) ? view.name.slice(INSTALL_PREFIX.length) : '',
    completedAt: Date.parse(status?.completionTime ?? '') || view.createdAt,
    onRejection: rejectionBehaviorOf(env),
    configHash: env.get('CONFIG_HASH'),
  }
}

function rejectionBehaviorOf(env: ReadonlyMap<string, unknown>): ChartJob['onRejection'] {
  if (env.has('CONFIG_HASH')) return 'IsReplaced'
  return env.has('EXPECTED_RELEASE_REVISION') ? 'Completes' : 'Retries'
}

/** The UIDs of the Jobs whose pod failed, and then exited with 0 without another attempt. */
export const listJobsThatGaveUp = (client: Client): Promise<string[]> =>
  listReduced(
    client,
    `/api/v1/namespaces/${CHART_NAMESPACE}/pods`,
    (pod: Pod) => (hasGivenUp(pod) ? pod.metadata?.ownerReferences?.[0]?.uid : undefined),
    { query: { labelSelector: CHART_LABEL } },
  )

/** Without a restart, another pod has changed the revision, and may well have succeeded. */
function hasGivenUp({ status }: Pod): boolean {
  const { restartCount = 0, state } = status?.containerStatuses?.[0] ?? {}
  const message = state?.terminated?.message ?? ''
  return restartCount > 0 && message.includes('does not match expected revision')
}
