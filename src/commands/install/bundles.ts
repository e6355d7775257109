/** The ConfigMaps that hold a bundle. See api/pods/bundle.ts for how pods use them. */
import { Buffer } from 'node:buffer'
import { createHash } from 'node:crypto'
import { type Bundle, bundleIn, PART_PREFIX } from '../../api/pods/bundle.ts'
import { formatMicroTime } from '../../base/clock.ts'
import { isConflict } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Deployment, Job, ReplicaSet } from '../../kube/objects/types.ts'
import { INSTALL_FIELD_MANAGER } from './field-owners.ts'
import { type InstallObject, installObjectPath, OWN_LABELS, unlessMissing } from './manifest.ts'

const LABEL_BUNDLE = 'drover.io/bundle'
const ANNOTATION_CLAIMED = 'drover.io/installed-at'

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

/** The bundles of the Deployments, and of the ReplicaSets that have pods. */
export async function bundlesOfReplicas(client: Client, namespace: string): Promise<Bundle[]> {
  const apps = `/apis/apps/v1/namespaces/${namespace}`
  const wanted = await listReduced(client, `${apps}/deployments`, ({ spec }: Deployment) =>
    bundleIn(spec?.template.spec),
  )
  const running = await listReduced(client, `${apps}/replicasets`, ({ spec }: ReplicaSet) =>
    spec?.replicas === 0 ? undefined : bundleIn(spec?.template?.spec),
  )
  return [...wanted, ...running]
}

/** Without their content. */
export const listBundleParts = (client: Client, namespace: string): Promise<InstallObject[]> =>
  listReduced(
    client,
    `/api/v1/namespaces/${namespace}/configmaps`,
    ({ metadata }: InstallObject) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata }),
    { query: { labelSelector: LABEL_BUNDLE }, pageSize: PARTS_PER_PAGE },
  )

/**
 * Protects a bundle from another command's cleanup, which may have looked for its users before the
 * Deployment was written. That command then finds the parts changed, or they are created again.
 */
export async function claimBundle(
  client: Client,
  parts: readonly InstallObject[],
  now: number,
): Promise<void> {
  const options = { fieldManager: INSTALL_FIELD_MANAGER }
  const patch = { metadata: { annotations: { [ANNOTATION_CLAIMED]: formatMicroTime(now) } } }
  for (const part of parts) {
    const path = installObjectPath(part)
    const claimed = await unlessMissing(client.mergePatch(path, patch, options))
    if (claimed === undefined) await client.apply(path, part, options)
  }
}

/**
 * Returns the names of the deleted ConfigMaps.
 * @param parts as they were before `used` was read. One that has changed since then stays.
 */
export async function deleteBundlesExcept(
  client: Client,
  parts: readonly InstallObject[],
  used: readonly Bundle[],
): Promise<readonly string[]> {
  const kept = new Set(used.flatMap(({ configMaps }) => configMaps))
  const deleted: string[] = []
  for (const part of parts) {
    const { name, resourceVersion = '' } = part.metadata
    if (kept.has(name)) continue
    try {
      await unlessMissing(client.delete(installObjectPath(part), { resourceVersion }))
      deleted.push(name)
    } catch (error) {
      if (!isConflict(error)) throw error
    }
  }
  return deleted
}
