/** Reads the CRDs that a change of a bundled chart could delete, and whether they have objects. */
import pLimit from 'p-limit'
import {
  type ChartChange,
  exposedCrds,
  mayUninstall,
  splitCrdName,
} from '../../api/releases/bundled-crds.ts'
import {
  ANNOTATION_RESOURCE_POLICY,
  ANNOTATION_UNMANAGED,
  CHART_NAMESPACE,
  CHART_WITHOUT_CRDS,
  crdHazardOf,
  type CrdObjects,
  hasObjects,
  type InstalledChart,
  type InstalledCrd,
} from '../../api/releases/crd-hazard.ts'
import { BUILT_IN_OBJECTS } from '../../api/releases/known-crds.ts'
import { messageOf } from '../../base/errors.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { CustomResourceDefinition, ObjectMeta } from '../../kube/objects/types.ts'
import { chartsByJobs, type ReadCharts } from './chart-states.ts'
import { ifVisible, METADATA_LIST, type Reader, type Sources } from './reader.ts'

export const CRDS_PATH = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
const HELM_PATH = `/apis/helm.cattle.io/v1/namespaces/${CHART_NAMESPACE}`

/** One object is evidence enough. */
const OBJECTS_PER_PAGE = 5

/** A CRD can have a megabyte of schema. */
export const MAX_CONCURRENT_CRD_READS = 3

interface HelmObject {
  readonly metadata?: ObjectMeta
  readonly spec?: { readonly failurePolicy?: string }
}

/**
 * What cannot be read does not block a step forward. So evidence of a loss stands until a read
 * refutes it, or one failed request would start a server that was refused.
 */
export function crdsReader({ client, process }: Sources): Reader<'crds'> {
  const readCharts = chartsByJobs(client, process.clock)
  const evidence = new Map<string, InstalledChart>()
  return {
    maxPauseMs: 60_000,
    async read({ about, change }) {
      const earlier = evidence.get(about)
      const current = await readInstalledChart(client, readCharts, change).catch(
        (error: unknown) => {
          if (earlier === undefined) throw error
          return earlier
        },
      )
      const hazard = crdHazardOf(change, current)
      if (!('lost' in hazard)) evidence.delete(about)
      else if (hazard.lost.some(hasObjects)) evidence.set(about, current)
      return evidence.get(about) ?? current
    },
  }
}

/** @throws if the CRDs cannot be read */
export async function readInstalledChart(
  client: Client,
  readCharts: ReadCharts,
  change: ChartChange,
): Promise<InstalledChart> {
  const { name } = change.chart
  const limit = pLimit(MAX_CONCURRENT_CRD_READS)
  const found = await Promise.all(
    exposedCrds(change).map((crd) => limit(() => readCrd(client, crd, name))),
  )
  const crds = found.filter((crd) => crd !== undefined)
  if (crds.length === 0) return CHART_WITHOUT_CRDS
  const config = mayUninstall(change)
    ? await ifVisible(client.get<HelmObject>(`${HELM_PATH}/helmchartconfigs/${name}`))
    : undefined
  const state = await readState(client, readCharts, name)
  return { state, failurePolicy: config?.spec?.failurePolicy, crds }
}

async function readState(
  client: Client,
  readCharts: ReadCharts,
  name: string,
): Promise<InstalledChart['state']> {
  const chart = await ifVisible(client.get<HelmObject>(`${HELM_PATH}/helmcharts/${name}`))
  if (chart?.metadata?.annotations?.[ANNOTATION_UNMANAGED] !== undefined) return 'Unmanaged'
  const charts = await ifVisible(readCharts())
  return charts?.find(({ job }) => job.chart === name)?.state ?? 'Installed'
}

export function chartOwning({ annotations = {} }: ObjectMeta = {}): string | undefined {
  const {
    'meta.helm.sh/release-name': release,
    'meta.helm.sh/release-namespace': namespace = CHART_NAMESPACE,
  } = annotations
  return namespace === CHART_NAMESPACE ? release : undefined
}

/** Undefined unless the CRD exists and belongs to the chart. */
async function readCrd(
  client: Client,
  name: string,
  chart: string,
): Promise<InstalledCrd | undefined> {
  const crd = await client
    .get<CustomResourceDefinition>(`${CRDS_PATH}/${name}`)
    .catch((error: unknown) => {
      if (isNotFound(error)) return undefined
      throw error
    })
  if (crd === undefined || chartOwning(crd.metadata) !== chart) return undefined
  const storage = crd.spec.versions.find((version) => version.storage)?.name ?? ''
  return {
    name,
    kind: crd.spec.names.kind,
    storage,
    storedVersions: crd.status?.storedVersions ?? [storage],
    isKept: crd.metadata?.annotations?.[ANNOTATION_RESOURCE_POLICY] === 'keep',
    objects: await findObject(client, name, storage),
  }
}

async function findObject(client: Client, crd: string, version: string): Promise<CrdObjects> {
  const { group, plural } = splitCrdName(crd)
  const builtIn = BUILT_IN_OBJECTS[crd] ?? []
  const pages = client.pages<{ readonly metadata: ObjectMeta }>(
    `/apis/${group}/${version}/${plural}`,
    { accept: METADATA_LIST, pageSize: OBJECTS_PER_PAGE },
  )
  try {
    for await (const { items } of pages) {
      const found = items.find(({ metadata }) => !builtIn.includes(metadata.name ?? ''))
      if (found === undefined) continue
      const { namespace, name = '' } = found.metadata
      return { is: 'Exist', example: namespace ? `${namespace}/${name}` : name }
    }
    return { is: 'None' }
  } catch (error) {
    return { is: 'Unreadable', why: messageOf(error) }
  }
}
