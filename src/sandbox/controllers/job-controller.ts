import { formatTime } from '../../base/clock.ts'
import type { Job, JobCondition, JobStatus, Pod } from '../../kube/objects/types.ts'
import { controllingOwner, JOBS, objectKey, PODS, type Stored } from '../kinds.ts'
import { type ControllerContext, createNamedPod, suffix } from './context.ts'
import {
  finished,
  groupPods,
  jobDeadlineOf,
  type JobPods,
  podBackoffMs,
  verdictOf,
  wantedPods,
  withCondition,
} from './job-status.ts'

/** Finalizer on a Job's pods until they are counted, so that none is missed. */
const TRACKING = 'batch.kubernetes.io/job-tracking'

/**
 * The pods of a Job that were counted, by UID. Each pod counts once, even when its object is gone.
 */
interface Tally {
  readonly succeeded: Set<string>
  readonly failed: Set<string>
  /**
   * Removed by this controller without having failed (Job suspended, too many pods, no longer
   * needed); never counted.
   */
  readonly dismissed: Set<string>
  failuresInARow: number
  lastFailureAt: number
}

/**
 * Runs batch/v1 Jobs as kube-controller-manager 1.31 and later: Failed and Complete are set only
 * when no pod is left running.
 */
export function startJobController(context: ControllerContext): void {
  const { client, pods, jobs } = context
  const { clock } = client
  const tallies = new Map<string, Tally>()
  const queue = context.queue('job', reconcile)
  /**
   * Pods whose Job is gone, being deleted or finished. They are not counted any more, so their
   * finalizer is removed.
   */
  const orphans = context.queue('job-orphans', async (key) => {
    const pod = pods.get(key)
    const owner = pod === undefined ? undefined : controllingOwner(pod)
    if (pod === undefined || pod.metadata.finalizers?.includes(TRACKING) !== true) return undefined
    const job =
      owner?.kind === 'Job'
        ? await client.get<Job>(JOBS, pod.metadata.namespace, owner.name)
        : undefined
    const counts =
      job !== undefined &&
      job.metadata.uid === owner?.uid &&
      job.metadata.deletionTimestamp === undefined
    if (!counts || finished(job) !== undefined) await removeFinalizer(context, pod)
    return undefined
  })

  jobs.onChange(({ before, after }) => {
    const job = after ?? before
    if (job === undefined) return
    if (after === undefined) tallies.delete(job.metadata.uid)
    if (after === undefined || after.metadata.deletionTimestamp !== undefined)
      for (const pod of pods.by('owner', job.metadata.uid)) orphans.add(objectKey(pod))
    queue.add(objectKey(job))
  })
  pods.onChange(({ before, after }) => {
    const pod = after ?? before
    const owner = pod === undefined ? undefined : controllingOwner(pod)
    // A tally can outlive its Job, and a new Job may have taken the name.
    const job = jobs.get(`${pod?.metadata.namespace ?? ''}/${owner?.name ?? ''}`)
    const isCounted = tallies.has(owner?.uid ?? '') && job?.metadata.uid === owner?.uid
    if (after?.metadata.finalizers?.includes(TRACKING) === true && !isCounted)
      orphans.add(objectKey(after))
    if (pod === undefined || owner?.kind !== 'Job') return
    const tally = tallies.get(owner.uid)
    if (tally !== undefined) count(context, tally, pod, after === undefined)
    queue.add(`${pod.metadata.namespace ?? ''}/${owner.name}`)
  })

  function tallyOf(job: Stored<Job>): Tally {
    let tally = tallies.get(job.metadata.uid)
    if (tally === undefined) {
      tally = {
        succeeded: new Set(),
        failed: new Set(),
        dismissed: new Set(),
        failuresInARow: 0,
        lastFailureAt: 0,
      }
      for (const pod of pods.by('owner', job.metadata.uid)) count(context, tally, pod, false)
      tallies.set(job.metadata.uid, tally)
    }
    return tally
  }

  async function reconcile(key: string): Promise<number | undefined> {
    const job = jobs.get(key)
    if (job === undefined || job.metadata.deletionTimestamp !== undefined) return undefined
    const tally = tallyOf(job)
    const all = pods.by('owner', job.metadata.uid)
    if (finished(job) !== undefined) {
      for (const pod of all) await removeFinalizer(context, pod)
      return undefined
    }
    const own = groupPods(all)
    // A pod that is being deleted counts as failed at once. With podReplacementPolicy Failed it
    // does so when no grace period is left.
    for (const pod of own.terminating)
      if (
        job.spec?.podReplacementPolicy !== 'Failed' ||
        pod.metadata.deletionGracePeriodSeconds === 0
      )
        count(context, tally, pod, true)
    for (const pod of all) if (isCounted(tally, pod)) await removeFinalizer(context, pod)
    const now = formatTime(clock.wall())
    const counts = { succeeded: tally.succeeded.size, failed: tally.failed.size }
    const verdict = verdictOf(job, counts, own, clock.wall())
    let conditions: readonly JobCondition[] = job.status?.conditions ?? []
    let startTime: string | null = job.status?.startTime ?? null
    let completionTime: string | undefined
    let waitMs: number | undefined
    let after = own

    if (verdict !== undefined) {
      conditions = withCondition(
        conditions,
        {
          ...verdict,
          type: verdict.type === 'Failed' ? 'FailureTarget' : 'SuccessCriteriaMet',
          status: 'True',
        },
        now,
      )
      startTime ??= now
      // Pods that still run when the Job fails count as failed. After a success they are only
      // removed.
      await remove(context, own.active, verdict.type === 'Failed' ? tally.failed : tally.dismissed)
      after = groupPods(pods.by('owner', job.metadata.uid))
      if (after.active.length + after.terminating.length === 0) {
        conditions = withCondition(conditions, { ...verdict, status: 'True' }, now)
        if (verdict.type === 'Complete') completionTime = now
      }
    } else if (job.spec?.suspend === true) {
      await remove(context, own.active, tally.dismissed)
      after = groupPods(pods.by('owner', job.metadata.uid))
      startTime = null
      conditions = withCondition(
        conditions,
        { type: 'Suspended', status: 'True', reason: 'JobSuspended', message: 'Job suspended' },
        now,
      )
    } else {
      const resumed = conditions.some(
        ({ type, status }) => type === 'Suspended' && status === 'True',
      )
      if (resumed)
        conditions = withCondition(
          conditions,
          { type: 'Suspended', status: 'False', reason: 'JobResumed', message: 'Job resumed' },
          now,
        )
      if (resumed || startTime === null) startTime = now
      waitMs = await scale(context, job, tally, own)
      after = groupPods(pods.by('owner', job.metadata.uid))
      const deadline = jobDeadlineOf({ ...job, status: { ...job.status, startTime } })
      if (deadline !== undefined)
        waitMs = Math.min(waitMs ?? Number.POSITIVE_INFINITY, deadline - clock.wall())
    }
    await writeStatus(context, job, { tally, pods: after, conditions, startTime, completionTime })
    return waitMs
  }
}

async function removeFinalizer(context: ControllerContext, pod: Stored<Pod>): Promise<void> {
  const { client } = context
  const { finalizers = [] } = pod.metadata
  if (!finalizers.includes(TRACKING)) return
  const left = finalizers.filter((finalizer) => finalizer !== TRACKING)
  await client.update(PODS, pod, { metadata: { finalizers: left.length === 0 ? null : left } })
}

function count(context: ControllerContext, tally: Tally, pod: Stored<Pod>, gone: boolean): void {
  const { client } = context
  const { uid } = pod.metadata
  if (tally.dismissed.has(uid) || tally.failed.has(uid) || tally.succeeded.has(uid)) return
  if (pod.status?.phase === 'Succeeded') {
    tally.succeeded.add(uid)
    tally.failuresInARow = 0
  } else if (pod.status?.phase === 'Failed' || gone) {
    tally.failed.add(uid)
    tally.failuresInARow++
    tally.lastFailureAt = client.clock.mono()
  }
}

/**
 * Creates or removes pods. Returns the milliseconds to wait when the backoff delays a new pod.
 */
async function scale(
  context: ControllerContext,
  job: Stored<Job>,
  tally: Tally,
  own: JobPods,
): Promise<number | undefined> {
  const { client } = context
  // With podReplacementPolicy `Failed` a pod is replaced only after it has ended.
  const current =
    job.spec?.podReplacementPolicy === 'Failed'
      ? own.active.length + own.terminating.length
      : own.active.length
  const wanted = wantedPods(job, tally.succeeded.size, current)
  if (current > wanted) {
    await remove(context, own.active.slice(0, current - wanted), tally.dismissed)
    return undefined
  }
  if (current === wanted) return undefined
  const left = tally.lastFailureAt + podBackoffMs(tally.failuresInARow) - client.clock.mono()
  if (tally.failuresInARow > 0 && left > 0) return left
  for (let i = current; i < wanted; i++) {
    await createNamedPod(
      context,
      podOf(job, `${job.metadata.name.slice(0, 57)}-${suffix(client.random)}`),
    )
  }
  return undefined
}

async function remove(
  context: ControllerContext,
  active: readonly Stored<Pod>[],
  into: Set<string>,
): Promise<void> {
  const { client } = context
  for (const pod of active) {
    into.add(pod.metadata.uid)
    await removeFinalizer(context, pod)
    await client.remove(PODS, pod)
  }
}

async function writeStatus(
  context: ControllerContext,
  job: Stored<Job>,
  next: {
    tally: Tally
    pods: JobPods
    conditions: readonly JobCondition[]
    startTime: string | null
    completionTime: string | undefined
  },
): Promise<void> {
  const { client, jobs } = context
  const status = {
    active: next.pods.active.length,
    terminating: next.pods.terminating.length,
    ready: next.pods.ready,
    succeeded: next.tally.succeeded.size,
    failed: next.tally.failed.size,
    startTime: next.startTime,
    conditions: next.conditions,
    ...(next.completionTime === undefined ? {} : { completionTime: next.completionTime }),
  }
  if (sameStatus(job.status, status)) return
  const written = await client.update(JOBS, job, { status }, { subresource: 'status' })
  if (written !== undefined) jobs.learn(written)
}

function isCounted(
  tally: Tally,
  { metadata: { uid, deletionTimestamp }, status }: Stored<Pod>,
): boolean {
  if (!tally.succeeded.has(uid) && !tally.failed.has(uid) && !tally.dismissed.has(uid)) return false
  return (
    deletionTimestamp !== undefined || status?.phase === 'Succeeded' || status?.phase === 'Failed'
  )
}

function sameStatus(
  before: JobStatus | undefined,
  next: {
    active: number
    terminating: number
    ready: number
    succeeded: number
    failed: number
    startTime: string | null
    conditions: readonly JobCondition[]
  },
): boolean {
  return (
    before !== undefined &&
    (before.active ?? 0) === next.active &&
    (before.terminating ?? 0) === next.terminating &&
    (before.ready ?? 0) === next.ready &&
    (before.succeeded ?? 0) === next.succeeded &&
    (before.failed ?? 0) === next.failed &&
    (before.startTime ?? null) === next.startTime &&
    (before.conditions ?? []).length === next.conditions.length &&
    next.conditions.every((condition) => before.conditions?.includes(condition))
  )
}

/**
 * Returns a pod from the Job's template, with the old and new labels that the API server generates
 * into it.
 */
function podOf(job: Stored<Job>, name: string): Pod {
  const { template } = job.spec ?? { template: {} }
  const { uid, namespace } = job.metadata
  return {
    metadata: {
      ...template.metadata,
      name,
      generateName: `${job.metadata.name}-`,
      finalizers: [TRACKING],
      ...(namespace === undefined ? {} : { namespace }),
      labels: {
        ...template.metadata?.labels,
        'batch.kubernetes.io/controller-uid': uid,
        'batch.kubernetes.io/job-name': job.metadata.name,
        'controller-uid': uid,
        'job-name': job.metadata.name,
      },
      ownerReferences: [
        {
          apiVersion: JOBS.apiVersion,
          kind: JOBS.kind,
          name: job.metadata.name,
          uid,
          controller: true,
          blockOwnerDeletion: true,
        },
      ],
    },
    spec: template.spec ?? { containers: [] },
  }
}

/** Deletes finished Jobs with their pods `ttlSecondsAfterFinished` after their end. */
export function startTtlController(context: ControllerContext): void {
  const { client, jobs } = context
  const queue = context.queue('ttl-after-finished', async (key) => {
    const job = jobs.get(key)
    const end = job === undefined ? undefined : finished(job)
    const ttl = job?.spec?.ttlSecondsAfterFinished
    if (
      job === undefined ||
      end === undefined ||
      ttl === undefined ||
      job.metadata.deletionTimestamp !== undefined
    )
      return undefined
    const left = Date.parse(end.lastTransitionTime ?? '') + ttl * 1000 - client.clock.wall()
    if (left > 0) return left
    await client.remove(JOBS, job, { propagation: 'Foreground' })
    return undefined
  })
  jobs.onChange(({ after }) => {
    if (after !== undefined && finished(after) !== undefined) queue.add(objectKey(after))
  })
}
