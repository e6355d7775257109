/** Creates, patches and deletes Jobs. */
import type { Ref } from '../../rollout/reconcile/cluster-state.ts'
import {
  type ActionOf,
  ignoreGone,
  ignoreNotFound,
  PATCH_OPTIONS,
  WRITE_TIMEOUT_MS,
  type WriteContext,
  writeThrough,
} from './write.ts'

const jobPath = (job: Ref) => `/apis/batch/v1/namespaces/${job.namespace}/jobs/${job.name}`

export function createJob(
  { client, caches }: WriteContext,
  { job }: ActionOf<'createJob'>,
): Promise<void> {
  const path = `/apis/batch/v1/namespaces/${job.metadata?.namespace ?? ''}/jobs`
  return writeThrough(caches.jobs, () => client.create(path, job, { timeoutMs: WRITE_TIMEOUT_MS }))
}

export async function patchJob(
  { client, caches }: WriteContext,
  job: Ref,
  spec: object,
  metadata = {},
): Promise<void> {
  const patch = { metadata: { uid: job.uid, ...metadata }, spec }
  await writeThrough(caches.jobs, () => client.mergePatch(jobPath(job), patch, PATCH_OPTIONS))
}

/**
 * Returns the resource version of a paused Job as the decision saw it, as a precondition for
 * deleting it: starting the Job changes the version. Call this before any `await`.
 */
export function pausedJobVersion({ caches }: WriteContext, job: Ref): string | undefined {
  const seen = caches.jobs.get(`${job.namespace}/${job.name}`)
  return seen?.uid === job.uid &&
    seen.parallelism === 0 &&
    !seen.complete &&
    seen.failed === undefined
    ? seen.resourceVersion
    : undefined
}

/** Without a `resourceVersion` the Job is deleted whatever its state. */
export async function deleteJob(
  { client, caches }: WriteContext,
  job: Ref,
  resourceVersion: string | undefined,
): Promise<void> {
  const options = {
    uid: job.uid,
    propagationPolicy: 'Background',
    timeoutMs: WRITE_TIMEOUT_MS,
  } as const
  if (resourceVersion === undefined) await ignoreGone(() => client.delete(jobPath(job), options))
  else await ignoreNotFound(() => client.delete(jobPath(job), { ...options, resourceVersion }))
  caches.jobs.wroteDelete(`${job.namespace}/${job.name}`, job.uid)
}

/** The Job remains visible until its pods are gone. */
export async function deleteJobInForeground(
  { client, caches }: WriteContext,
  job: Ref,
): Promise<void> {
  const options = {
    uid: job.uid,
    propagationPolicy: 'Foreground',
    timeoutMs: WRITE_TIMEOUT_MS,
  } as const
  await ignoreGone(() => writeThrough(caches.jobs, () => client.delete(jobPath(job), options)))
}
