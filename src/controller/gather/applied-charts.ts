/**
 * Shows that a release leaves the bundled charts as they are. A server that starts applies every
 * manifest, changed or not, and records an event for each (k3s, pkg/deploy/controller.go). RKE2
 * names each manifest after its chart. The Helm controller's own events are of no use, because
 * newer versions record none for a chart that needs no new Job.
 */
import { CHART_NAMESPACE } from '../../api/releases/crd-hazard.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { ChartJob } from './chart-jobs.ts'
import { ifVisible } from './reader.ts'

const EVENTS = `/api/v1/namespaces/${CHART_NAMESPACE}/events`
const HELM_CHARTS = `/apis/helm.cattle.io/v1/namespaces/${CHART_NAMESPACE}/helmcharts`
const METADATA = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1'

interface ManifestEvent {
  readonly involvedObject?: { readonly name?: string }
  readonly lastTimestamp?: string
}

interface ChartWrites {
  readonly metadata?: {
    readonly managedFields?: readonly { readonly time?: string; readonly fieldsV1?: object }[]
  }
}

/**
 * Each chart's manifest has been applied since that stamp, and its Job is still the right one.
 * False if that cannot be seen, as with the roles of an earlier release.
 */
export async function areChartsKept(
  client: Client,
  jobs: readonly ChartJob[],
  since: number,
): Promise<boolean> {
  const applied = (await ifVisible(manifestsAppliedSince(client, since))) ?? []
  if (!jobs.every(({ chart }) => applied.includes(chart))) return false
  // An event follows its write, so the charts are read second.
  for (const job of jobs) if (!(await isForCurrentSpec(client, job))) return false
  return true
}

const manifestsAppliedSince = (client: Client, since: number): Promise<string[]> =>
  listReduced(
    client,
    EVENTS,
    ({ involvedObject, lastTimestamp = '' }: ManifestEvent) =>
      Date.parse(lastTimestamp) >= since ? involvedObject?.name : undefined,
    { query: { fieldSelector: 'involvedObject.kind=Addon,reason=AppliedManifest' } },
  )

/** A changed chart keeps its old Job until a Helm controller has become the leader. */
async function isForCurrentSpec(client: Client, { chart, createdAt }: ChartJob): Promise<boolean> {
  const reading = client.get<ChartWrites>(`${HELM_CHARTS}/${chart}`, { accept: METADATA })
  const writes = (await ifVisible(reading))?.metadata?.managedFields ?? []
  const ofSpec = writes.filter(({ fieldsV1 = {} }) => 'f:spec' in fieldsV1)
  return ofSpec.length > 0 && ofSpec.every(({ time = '' }) => Date.parse(time) <= createdAt)
}
