/** The ConfigMaps that hold a bundle. See api/bundle.ts for how pods use them. */
import { Buffer } from 'node:buffer'
import { createHash } from 'node:crypto'
import type { ReplicaSet } from 'kubernetes-types/apps/v1.d.ts'
import type { Job } from 'kubernetes-types/batch/v1.d.ts'
import { type Bundle, bundleIn, PART_PREFIX } from '../../api/bundle.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { deleteObject, type InstallObject, OWN_LABELS } from './manifest.ts'

const LABEL_BUNDLE = 'drover.io/bundle'

/**
 * `kubectl apply` and Argo CD copy an object into an annotation, and an object's annotations may
 * have 256 KiB. In Base64, a part has 240.
 */
const PART_BYTES = 180 * 1024

const PARTS_PER_PAGE = 10

export const isBundlePart = ({ metadata }: InstallObject): boolean =>
  metadata.labels?.[LABEL_BUNDLE] !== undefined

export function splitBundle(
  bytes: Uint8Array,
  namespace: string,
): { readonly bundle: Bundle; readonly parts: readonly InstallObject[] } {
  const checksum = createHash('sha256').update(bytes).digest('hex')
  const id = checksum.slice(0, 12)
  const parts = Array.from({ length: Math.ceil(bytes.length / PART_BYTES) }, (_, index) => {
    const number = String(index + 1).padStart(2, '0')
    const content = Buffer.from(bytes.subarray(index * PART_BYTES, (index + 1) * PART_BYTES))
    const labels = { ...OWN_LABELS, [LABEL_BUNDLE]: id }
    return {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: `drover-bundle-${id}-${number}`, namespace, labels },
      immutable: true,
      binaryData: { [`${PART_PREFIX}${number}`]: content.toString('base64') },
    }
  })
  return { bundle: { checksum, configMaps: parts.map(({ metadata }) => metadata.name) }, parts }
}

/** The bundles of the Jobs that may still start a pod. */
export function bundlesOfJobs(client: Client, namespace: string): Promise<Bundle[]> {
  const hasEnded = ({ status }: Job): boolean =>
    (status?.conditions ?? []).some(
      (condition) => ['Complete', 'Failed'].includes(condition.type) && condition.status === 'True',
    )
  return listReduced(client, `/apis/batch/v1/namespaces/${namespace}/jobs`, (job: Job) =>
    hasEnded(job) ? undefined : bundleIn(job.spec?.template.spec),
  )
}

/** The bundles of the ReplicaSets that have pods. */
export const bundlesOfReplicas = (client: Client, namespace: string): Promise<Bundle[]> =>
  listReduced(client, `/apis/apps/v1/namespaces/${namespace}/replicasets`, (set: ReplicaSet) =>
    set.spec?.replicas === 0 ? undefined : bundleIn(set.spec?.template?.spec),
  )

/** Returns the names of the deleted ConfigMaps. */
export async function deleteBundlesExcept(
  client: Client,
  namespace: string,
  used: readonly Bundle[],
): Promise<readonly string[]> {
  const kept = new Set(used.flatMap(({ configMaps }) => configMaps))
  const unused = await listReduced(
    client,
    `/api/v1/namespaces/${namespace}/configmaps`,
    ({ metadata: { name } }: InstallObject) => (kept.has(name) ? undefined : name),
    { query: { labelSelector: LABEL_BUNDLE }, pageSize: PARTS_PER_PAGE },
  )
  for (const name of unused)
    await deleteObject(client, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name, namespace },
    })
  return unused
}
