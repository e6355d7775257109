/**
 * Creates or updates the CRDs at start, as SUC does. Rancher's chart and users of SUC rely on it.
 */
import { FIELD_MANAGER } from '../../api/names.ts'
import { planCRD } from '../../api/plan/crd.ts'
import { policyCRD } from '../../api/policy/crd-policy.ts'
import { DroverError, messageOf } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import { isConflict, isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { requireSupportedKubernetes } from './kubernetes-version.ts'

const PATH = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'

const RETRY_MS = 5_000

/** Used when the cause is one that only an operator can fix, such as a missing permission. */
const REFUSED_RETRY_MS = 60_000

const ESTABLISH_POLL_MS = 500

/**
 * Returns when the API server serves the CRDs of this release. Retries until then: the API server
 * may be down at start.
 * @param refused called when the controller may not read or write a CRD, or the API server stores
 *   only a part of it. Callers need not wait for that: no decision depends on Drover's CRDs, and
 *   with SUC's CRD only some status fields are missing.
 * @throws DroverError `UnsupportedKubernetes` when the API server is too old to store the CRDs
 */
export async function installCRDs(
  process: Process,
  client: Client,
  signal: AbortSignal,
  refused: () => void,
): Promise<void> {
  await Promise.all(
    [planCRD, policyCRD].map((crd) =>
      install(crd as unknown as CRD, process, client, signal, refused),
    ),
  )
}

type CRD = JsonObject & { readonly metadata: { readonly name: string }; readonly spec: JsonObject }

async function install(
  crd: CRD,
  process: Process,
  client: Client,
  signal: AbortSignal,
  refused: () => void,
): Promise<void> {
  const path = `${PATH}/${crd.metadata.name}`
  while (!signal.aborted) {
    try {
      const current = await client.get<JsonObject>(path, { signal }).catch((error: unknown) => {
        if (isNotFound(error)) return undefined
        throw error
      })
      if (current === undefined) await client.create(PATH, crd, { signal })
      else if (deleting(current))
        process.log.info('waiting for the deletion of the CRD to finish before recreating it', {
          crd: crd.metadata.name,
        })
      else if (!covers(current['spec'], crd.spec)) {
        process.log.info('updating the CRD to match this version of Drover', {
          crd: crd.metadata.name,
        })
        // The resource version prevents overwriting the update of another replica.
        const { resourceVersion } = current['metadata'] as { resourceVersion: string }
        const patch = { metadata: { resourceVersion }, spec: crd.spec }
        const stored = await client.mergePatch<JsonObject>(path, patch, {
          signal,
          fieldManager: FIELD_MANAGER,
        })
        if (!covers(stored['spec'], crd.spec)) {
          await requireSupportedKubernetes(client, signal)
          refused()
          const fields = { crd: crd.metadata.name, waitMs: REFUSED_RETRY_MS }
          process.log.warn(
            "the API server dropped parts of the CRD when storing it; check the API server's " +
              'feature gates and any mutating webhooks',
            fields,
          )
          await process.clock.sleep(REFUSED_RETRY_MS, signal)
        }
      } else if (established(current)) return
      await process.clock.sleep(ESTABLISH_POLL_MS, signal)
    } catch (error) {
      if (signal.aborted) return
      if (error instanceof DroverError && error.code === 'UnsupportedKubernetes') throw error
      if (isConflict(error)) continue
      const forbidden = isForbidden(error)
      if (forbidden) refused()
      const waitMs = forbidden ? REFUSED_RETRY_MS : RETRY_MS
      const message = forbidden
        ? 'cannot install the CRD: permission denied; install it with: kubectl apply -k crds'
        : 'cannot install the CRD, will retry'
      process.log.warn(message, { crd: crd.metadata.name, error: messageOf(error), waitMs })
      await process.clock.sleep(waitMs, signal).catch(() => undefined)
    }
  }
}

const deleting = (crd: JsonObject): boolean =>
  (crd['metadata'] as { deletionTimestamp?: string }).deletionTimestamp !== undefined

function established(crd: JsonObject): boolean {
  const status = crd['status'] as
    | { conditions?: readonly { type: string; status: string }[] }
    | undefined
  return (
    status?.conditions?.some(
      (condition) => condition.type === 'Established' && condition.status === 'True',
    ) === true
  )
}

/**
 * Returns true when `have` contains everything in `want`. Defaults that the API server adds are
 * ignored.
 */
export function covers(have: unknown, want: unknown): boolean {
  if (Array.isArray(want))
    return (
      Array.isArray(have) &&
      have.length === want.length &&
      want.every((item, index) => covers(have[index], item))
    )
  if (typeof want === 'object' && want !== null) {
    if (typeof have !== 'object' || have === null) return false
    return Object.entries(want).every(([key, value]) =>
      covers((have as Record<string, unknown>)[key], value),
    )
  }
  return have === want
}
