/**
 * Cleans up before Drover is uninstalled: releases its slots, uncordons the nodes that it cordoned,
 * and removes what it has written. Upgrades that have started are never interrupted: without `now`,
 * their nodes are left as they are and reported.
 */
import {
  ANNOTATION_HISTORY,
  ANNOTATION_HOOK,
  ANNOTATION_PLAN_STATE,
  ANNOTATION_RECORD,
  FIELD_MANAGER,
  LABEL_CONTROLLER,
  LABEL_IN_FLIGHT,
  LABEL_NODE,
  LABEL_OUR_NODE,
  LABEL_ROLE,
  plansPath,
} from '../api/names.ts'
import { ADDED_CONDITIONS } from '../api/plan/plan.ts'
import { QUEUED } from '../api/plan/queued.ts'
import { ADDED_STATUS_FIELDS } from '../api/plan/status.ts'
import { HELPER_PODS, type HelperRole } from '../api/pods/helpers.ts'
import { LABEL_DETACHED } from '../api/policy/workloads.ts'
import { formatPlanState } from '../api/state/plan-state.ts'
import { formatRecord } from '../api/state/record.ts'
import { messageOf } from '../base/errors.ts'
import type { JsonObject } from '../base/json.ts'
import type { Settings } from '../base/settings.ts'
import { plural } from '../base/text.ts'
import { isConflict, isForbidden, isNotFound } from '../kube/client/api-error.ts'
import type { Client } from '../kube/client/client.ts'
import type { Pod } from '../kube/objects/types.ts'
import type { JobView, NodeView } from '../rollout/reconcile/cluster-state.ts'
import { cordonIsOurs, recordOf, slotName } from '../rollout/reconcile/node.ts'
import { hasPodSucceeded } from '../rollout/stages/jobs/payload-result.ts'
import { workloadText } from '../rollout/workloads/identity.ts'
import { safeName } from '../suc/names.ts'
import { isOnlyWorkingPod, sendReattach } from './detached-pods.ts'
import { workloadPod } from './gather/workload-pod.ts'
import { releaseKuredLock } from './release-kured-lock.ts'
import { jobView, nodeView, planView, podView } from './watch/views.ts'

/**
 * Attempts for each object, because a heartbeat, for example, may change it between the read and
 * the write.
 */
const MAX_ATTEMPTS = 4

export interface ReleaseAllResult {
  /** One line for each object that was cleaned up. */
  readonly done: readonly string[]
  /** One line for each object that was not, with the reason. */
  readonly left: readonly string[]
  /** One line for each object that was kept on purpose. Undefined if there is none. */
  readonly warnings?: readonly string[] | undefined
}

export interface ReleaseAllOptions extends Pick<Settings, 'namespace' | 'name' | 'kured'> {
  /**
   * Keeps the failures in node records, the state of Plans, and finished Jobs. SUC does
   * not rerun a Job that exists.
   */
  readonly keepFailures: boolean
  /** Also releases nodes that are being upgraded. Their Jobs continue. */
  readonly now: boolean
  /** The flag that sets `now`, for messages. Defaults to `--now`. */
  readonly nowFlag?: string
  /** Keeps finished Jobs. Defaults to `keepFailures`. */
  readonly keepEndedJobs?: boolean
}

/** An object that cannot be written is reported in `left`, and the cleanup continues. */
export async function releaseAllNodes(
  client: Client,
  options: ReleaseAllOptions,
): Promise<ReleaseAllResult> {
  const report: Report = {
    done: [],
    left: [],
    warnings: [],
    keptSlots: new Map(),
    keptNodes: new Set(),
    upgrading: new Set(),
  }
  const { namespace } = options
  const { items: nodes } = await client.list('/api/v1/nodes')
  // First, because the node records are what reminds a controller of these pods.
  await reattachPods(client, await listDetachedPods(client, nodes, report), report)
  for (const raw of nodes) {
    const node = nodeView(raw)
    if (node?.record === undefined) continue
    const { name } = node
    await retryOnConflict(report, `node ${name}`, raw, `/api/v1/nodes/${name}`, client, (now) =>
      releaseNode(client, nodeView(now), options, report),
    )
  }
  const { items: jobs } = await client.list(`/apis/batch/v1/namespaces/${namespace}/jobs`)
  const succeeded = await jobsWithSucceededPod(client, options)
  for (const raw of jobs) {
    const path = `/apis/batch/v1/namespaces/${namespace}/jobs/${jobView(raw)?.name}`
    await retryOnConflict(report, `Job ${jobView(raw)?.name}`, raw, path, client, (now) =>
      cleanUpJob(client, jobView(now), path, succeeded, options, report),
    )
  }
  const { items: plans } = await client.list(plansPath(namespace)).catch((error: unknown) => {
    if (isNotFound(error)) return { items: [] }
    throw error
  })
  for (const raw of plans) {
    const path = `${plansPath(namespace)}/${planView(raw)?.name}`
    await retryOnConflict(report, `Plan ${planView(raw)?.key}`, raw, path, client, (now) =>
      cleanUpPlan(client, now, options, report),
    )
  }
  const pods = await client.list<
    JsonObject & { metadata: { name: string; labels: Record<string, string> } }
  >(`/api/v1/namespaces/${namespace}/pods`, {
    query: {
      labelSelector: `${LABEL_CONTROLLER}=${options.name},${LABEL_ROLE} in (${Object.keys(HELPER_PODS).join()})`,
    },
  })
  for (const pod of pods.items) {
    const { kind, purpose } = HELPER_PODS[pod.metadata.labels[LABEL_ROLE] as HelperRole]
    const path = `/api/v1/namespaces/${namespace}/pods/${pod.metadata.name}`
    await retryOnConflict(
      report,
      `${kind} pod ${pod.metadata.name}`,
      pod,
      path,
      client,
      async () => {
        await client.delete(path, { gracePeriodSeconds: 0 })
        report.done.push(`pod ${pod.metadata.name} (used to ${purpose}): deleted`)
      },
    )
  }
  const kured = await releaseKuredLock(client, options, [...report.upgrading], MAX_ATTEMPTS)
  if (kured.done !== undefined) report.done.push(kured.done)
  if (kured.left !== undefined) report.left.push(kured.left)
  const { done, left, warnings } = report
  return { done, left, warnings: warnings.length > 0 ? warnings : undefined }
}

interface Report extends ReleaseAllResult {
  readonly done: string[]
  readonly left: string[]
  readonly warnings: string[]
  /** The Plans of nodes that keep their slot, by hostname. */
  readonly keptSlots: Map<string, string>
  /** Names of nodes that keep their record. */
  readonly keptNodes: Set<string>
  /** Names of nodes that are, or may be, being upgraded by a Plan of this namespace. */
  readonly upgrading: Set<string>
}

/**
 * Runs `work` on one object. After a conflict it reads the object again and retries. Other errors
 * are reported, unless the object is gone.
 */
async function retryOnConflict(
  { left }: Report,
  what: string,
  listed: JsonObject,
  path: string,
  client: Client,
  work: (raw: JsonObject) => Promise<void>,
): Promise<void> {
  let raw = listed
  for (let attempt = 1; ; attempt++) {
    try {
      return await work(raw)
    } catch (error) {
      if (isNotFound(error)) return
      if (!isConflict(error) || attempt >= MAX_ATTEMPTS)
        return void left.push(`${what}: ${messageOf(error)}; run the command again`)
    }
    try {
      // A list, because the controller has no permission to get a node or a Job.
      const [, collection = '', name = ''] = /^(.+)\/([^/]+)$/.exec(path) ?? []
      const { items } = await client.list(collection, {
        query: { fieldSelector: `metadata.name=${name}` },
      })
      if (items[0] === undefined) return
      raw = items[0]
    } catch (error) {
      return void left.push(`${what}: ${messageOf(error)}; run the command again`)
    }
  }
}

/** The permission for this is needed only if a node record says that there are any. */
async function listDetachedPods(
  client: Client,
  nodes: readonly JsonObject[],
  { left }: Report,
): Promise<readonly JsonObject[]> {
  try {
    return (await client.list('/api/v1/pods', { query: { labelSelector: LABEL_DETACHED } })).items
  } catch (error) {
    if (!isForbidden(error)) throw error
    const views = nodes.flatMap((raw) => nodeView(raw) ?? [])
    for (const id of new Set(views.flatMap((node) => recordOf(node).detached ?? [])))
      left.push(
        `${workloadText(id)} may have a detached pod; run the command again with permission to list and patch pods in all namespaces`,
      )
    return []
  }
}

async function reattachPods(
  client: Client,
  pods: readonly JsonObject[],
  report: Report,
): Promise<void> {
  for (const raw of pods) {
    const { namespace, name } = (raw as Pod).metadata ?? {}
    const what = `pod ${namespace}/${name}`
    await retryOnConflict(
      report,
      what,
      raw,
      `/api/v1/namespaces/${namespace}/pods/${name}`,
      client,
      async (now) => {
        const pod = workloadPod(now as Pod, 0)
        if (pod?.isDetached !== true || pod.replicaSet === undefined) return
        if (pod.condition.is === 'Retired') {
          await client.delete(`/api/v1/namespaces/${namespace}/pods/${name}`, { uid: pod.uid })
          report.done.push(`${what}: deleted, because it has been replaced`)
          return
        }
        if (await isOnlyWorkingPod(client, now as Pod)) {
          report.warnings.push(
            `${what} stays detached, because it is the only working pod of its Deployment, and its old ReplicaSet would delete it; repair the Deployment, then delete the pod`,
          )
          return
        }
        await sendReattach(client, pod)
        report.done.push(`${what}: returned to its ReplicaSet`)
      },
    )
  }
}

async function releaseNode(
  client: Client,
  node: NodeView | undefined,
  { keepFailures, now, nowFlag = '--now', namespace }: ReleaseAllOptions,
  { done, left, keptSlots, keptNodes, upgrading }: Report,
): Promise<void> {
  if (node?.record === undefined) return
  if (node.record.is === 'Failed') {
    upgrading.add(node.name)
    keptNodes.add(node.name)
    left.push(
      `node ${node.name}: cannot parse annotation ${ANNOTATION_RECORD} (${node.record.error}); ` +
        'remove the annotation manually',
    )
    return
  }
  const record = recordOf(node)
  const { work } = record
  const foreign = work !== undefined && !work.plan.startsWith(`${namespace}/`)
  if (!foreign && work?.startedAt !== undefined) upgrading.add(node.name)
  if (foreign || (work?.startedAt !== undefined && !now)) {
    const why = foreign
      ? `node ${node.name} is in use by Plan ${work.plan}, which is in another namespace`
      : `node ${node.name} is being upgraded by Plan ${work?.plan}; wait for the upgrade to ` +
        `finish, or use ${nowFlag}`
    left.push(why)
    keptSlots.set(slotName(node), work?.plan ?? '')
    keptNodes.add(node.name)
    return
  }
  const uncordon = cordonIsOurs(node)
  await client.mergePatch(
    `/api/v1/nodes/${node.name}`,
    {
      metadata: {
        uid: node.uid,
        resourceVersion: node.resourceVersion,
        annotations: {
          [ANNOTATION_RECORD]: keepFailures
            ? formatRecord({
                v: 1,
                nodeUID: node.uid,
                ...(record.past === undefined ? {} : { past: record.past }),
              })
            : null,
          ...(node.hook === undefined ? {} : { [ANNOTATION_HOOK]: null }),
        },
        labels: { [LABEL_IN_FLIGHT]: null },
      },
      ...(uncordon ? { spec: { unschedulable: null } } : {}),
    },
    { fieldManager: FIELD_MANAGER },
  )
  done.push(`node ${node.name}: ${uncordon ? 'uncordoned and ' : ''}released`)
}

/** Their UIDs. A node is done when its pod has succeeded, which the Job's status shows later. */
async function jobsWithSucceededPod(
  client: Client,
  { namespace, name }: ReleaseAllOptions,
): Promise<ReadonlySet<string>> {
  const { items } = await client.list(`/api/v1/namespaces/${namespace}/pods`, {
    query: { labelSelector: `${LABEL_CONTROLLER}=${name}` },
  })
  const pods = items.flatMap((raw) => podView(raw) ?? [])
  const succeeded = pods.filter((pod) => hasPodSucceeded(pod) && !pod.deleting)
  return new Set(succeeded.flatMap(({ jobUID }) => jobUID ?? []))
}

/**
 * Deletes Drover's Jobs, except running upgrade Jobs. With `keepFailures`, it deletes only prepare
 * Jobs and Jobs that have not started.
 */
async function cleanUpJob(
  client: Client,
  job: JobView | undefined,
  path: string,
  succeeded: ReadonlySet<string>,
  { keepFailures, keepEndedJobs = keepFailures }: ReleaseAllOptions,
  { done, keptNodes }: Report,
): Promise<void> {
  if (job?.attempt === undefined || job.deleting) return
  const ended = job.complete || job.failed !== undefined || succeeded.has(job.uid)
  if (keepEndedJobs && ended) return
  const idle = ended || job.parallelism === 0 || (!keepFailures && job.suspend && job.active === 0)
  if (!idle && job.labels[LABEL_ROLE] !== 'prepare') return
  for (const name of keptNodes)
    if (job.labels[LABEL_NODE] === name || job.labels[LABEL_OUR_NODE] === safeName(name)) return
  await client.delete(path, {
    uid: job.uid,
    resourceVersion: job.resourceVersion,
    propagationPolicy: 'Background',
  })
  done.push(`Job ${job.name}: deleted`)
}

async function cleanUpPlan(
  client: Client,
  raw: JsonObject,
  { keepFailures }: ReleaseAllOptions,
  { keptSlots, done }: Report,
): Promise<void> {
  const view = planView(raw)
  // An unreadable Plan keeps its slots, but not the node that is next in line.
  if (view === undefined || (view.plan === undefined && view.queued === undefined)) return
  const path = `${plansPath(view.namespace)}/${view.name}`
  const { applying, queued } = view.plan === undefined ? view : view.plan.status
  const keepsSlot = (hostname: string): boolean => keptSlots.get(hostname) === view.key
  // An older release may have claimed the queued node without removing the marker.
  const kept = (queued === undefined ? applying : [queued]).filter(keepsSlot)
  const released = applying.filter((hostname) => !keepsSlot(hostname)).length
  const removal = removalOfAddedStatus(raw)
  if (released > 0 || removal !== undefined) {
    await client.mergePatch(
      `${path}/status`,
      {
        metadata: { uid: view.uid, resourceVersion: view.resourceVersion },
        status: { applying: kept, ...removal },
      },
      { fieldManager: FIELD_MANAGER },
    )
    if (released > 0) done.push(`Plan ${view.key}: ${plural(released, 'node')} released`)
    if (removal !== undefined)
      done.push(
        `Plan ${view.key}: removed the conditions and node counts that Drover had added to ` +
          'the status',
      )
  }
  if (view.plan === undefined) return
  const writeState = (annotations: Record<string, string | null>) =>
    client.mergePatch(
      path,
      { metadata: { uid: view.uid, annotations } },
      { fieldManager: FIELD_MANAGER },
    )
  if (!keepFailures && view.plan.metadata.annotations[ANNOTATION_PLAN_STATE] !== undefined) {
    // SUC would copy both to every Job.
    await writeState({ [ANNOTATION_PLAN_STATE]: null, [ANNOTATION_HISTORY]: null })
    done.push(`Plan ${view.key}: annotation ${ANNOTATION_PLAN_STATE} removed`)
  }
  const state = view.state.is === 'Ok' ? view.state.value : undefined
  if (keepFailures && state?.adopt !== undefined) {
    // SUC may lead from now on. If Drover is reinstalled, it must check again which nodes SUC was
    // upgrading.
    const { adopt: _before, ...rest } = state
    await writeState({ [ANNOTATION_PLAN_STATE]: formatPlanState(rest) })
  }
}

/**
 * Returns a patch that removes the conditions and fields that SUC does not know; undefined when
 * there are none. SUC would not update them: a Plan that it completes would show `Ready: False`
 * forever.
 */
function removalOfAddedStatus(raw: JsonObject): JsonObject | undefined {
  const status = (raw['status'] ?? {}) as JsonObject
  const conditions = (status['conditions'] ?? []) as readonly (JsonObject & {
    readonly type: string
  })[]
  const kept = conditions.filter(({ type }) => !ADDED_CONDITIONS.has(type) && type !== QUEUED)
  // The CRD has a default for observedGeneration, so this field alone does not mean that Drover
  // wrote the status.
  const fields = ADDED_STATUS_FIELDS.filter((field) => field in status)
  if (kept.length === conditions.length && !fields.some((field) => field !== 'observedGeneration'))
    return undefined
  return { conditions: kept, ...Object.fromEntries(fields.map((field) => [field, null])) }
}
