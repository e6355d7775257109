/** Reads which CRDs the bundled charts have installed, and their versions. */
import pLimit from 'p-limit'
import type { CrdInventory, SimilarCrds } from '../../api/releases/crd-inventory.ts'
import { messageOf } from '../../base/errors.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { CustomResourceDefinition, ObjectMeta } from '../../kube/objects/types.ts'
import { isBundledChart } from './bundled.ts'
import { chartOwning, CRDS_PATH, MAX_CONCURRENT_CRD_READS } from './bundled-crds.ts'
import { listChartJobs } from './chart-jobs.ts'
import { ifVisible, isRefusal, METADATA_LIST, type Reader, type Sources } from './reader.ts'

/** Each costs a request. */
const MAX_CRDS = 200

/** `kubectl apply` copies the whole schema into the metadata. */
const PAGE = { accept: METADATA_LIST, pageSize: 200, maxBytes: 2 * 1024 * 1024 }

interface ListedCrd {
  readonly name: string
  readonly chart: string
  readonly resourceVersion: string
}

/** By name. A schema is downloaded again only after its CRD has changed. */
type KnownCrds = Map<string, { readonly resourceVersion: string; readonly entry: SimilarCrds }>

export function crdInventoryReader({ client, process }: Sources): Reader<'crdInventory'> {
  const known: KnownCrds = new Map()
  return {
    maxPauseMs: 60_000,
    async read() {
      try {
        return await readCrdInventory(client, known)
      } catch (error) {
        // An upgrade continues without the answer, so no status shows this.
        if (isRefusal(error))
          process.log.warn('cannot read the bundled CRDs', { error: messageOf(error) })
        throw error
      }
    },
  }
}

/** @throws unless all of them can be read, because a gap would later look like a new CRD */
export async function readCrdInventory(
  client: Client,
  known: KnownCrds = new Map(),
): Promise<CrdInventory> {
  const listed = await listReduced(client, CRDS_PATH, ifBundled, PAGE)
  if (listed.length > MAX_CRDS)
    throw new Error(`the bundled charts have more than ${MAX_CRDS} CRDs`)
  if (known.size > MAX_CRDS) known.clear()
  const limit = pLimit(MAX_CONCURRENT_CRD_READS)
  const crds = await Promise.all(
    listed.map((crd) =>
      limit(async () => ({ ...crd, entry: await readEntry(client, crd, known) })),
    ),
  ).finally(() => limit.clearQueue())
  const jobs = (await ifVisible(listChartJobs(client))) ?? []
  const charts: Record<string, SimilarCrds[]> = {}
  for (const chart of jobs.map((job) => job.chart).filter(isBundledChart)) charts[chart] = []
  for (const { chart, entry } of crds) charts[chart] = withEntry(charts[chart] ?? [], entry)
  return charts
}

function ifBundled({ metadata }: { readonly metadata: ObjectMeta }): ListedCrd | undefined {
  const { name = '', resourceVersion = '' } = metadata
  const chart = chartOwning(metadata)
  return chart !== undefined && isBundledChart(chart) ? { name, chart, resourceVersion } : undefined
}

async function readEntry(
  client: Client,
  { name, resourceVersion }: ListedCrd,
  known: KnownCrds,
): Promise<SimilarCrds> {
  const earlier = known.get(name)
  if (earlier?.resourceVersion === resourceVersion) return earlier.entry
  const { spec } = await client.get<CustomResourceDefinition>(`${CRDS_PATH}/${name}`)
  const others = spec.versions.filter(({ storage }) => !storage).map((version) => version.name)
  const entry = {
    group: spec.group,
    plurals: [spec.names.plural],
    storage: spec.versions.find(({ storage }) => storage)?.name ?? '',
    otherVersions: others.length === 0 ? undefined : others,
  }
  known.set(name, { resourceVersion, entry })
  return entry
}

function withEntry(entries: readonly SimilarCrds[], added: SimilarCrds): SimilarCrds[] {
  const similar = entries.find(
    ({ group, storage, otherVersions }) =>
      group === added.group &&
      storage === added.storage &&
      otherVersions?.join() === added.otherVersions?.join(),
  )
  const plurals = [...(similar?.plurals ?? []), ...added.plurals]
  return [...entries.filter((entry) => entry !== similar), { ...added, plurals }]
}
