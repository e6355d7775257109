/** Finds the Jobs and pods of the upgrade that an operator most likely means on a node. */
import {
  ANNOTATION_ATTEMPT,
  ANNOTATION_CLAIM,
  LABEL_NODE,
  LABEL_OUR_NODE,
  LABEL_OUR_PLAN,
  LABEL_PLAN,
  LABEL_ROLE,
} from '../../api/names.ts'
import type { FailureRecord, Work } from '../../api/state/record.ts'
import { notFound } from '../../base/errors.ts'
import { firstIf, inOrder } from '../../base/order.ts'
import type { Client } from '../../kube/client/client.ts'
import type { Job, Pod } from '../../kube/objects/types.ts'
import { type NodeView, recordOf, workOn } from '../../rollout/public/state.ts'
import { safeName } from '../../suc/names.ts'
import { readNode } from '../../inspect/cluster/read.ts'

export interface JobQuery {
  readonly namespace: string
  readonly node: string
  readonly plan?: string | undefined
}

export interface NodeJobs {
  /** Undefined if the Node was deleted, but its Jobs remain. */
  readonly node: NodeView | undefined
  /** Undefined if no Plan was asked for, and none has a Job or a record for the node. */
  readonly plan: string | undefined
  readonly otherPlans: readonly string[]
  /** The prepare Job and the upgrade Job of the Plan's last attempt, with the oldest pod first. */
  readonly jobs: readonly { readonly job: Job; readonly pods: readonly Pod[] }[]
  readonly work: Work | undefined
  readonly failure: FailureRecord | undefined
}

/** @throws CommandError `NotFound` if there is neither such a node nor a Job for it */
export async function findNodeJobs(client: Client, query: JobQuery): Promise<NodeJobs> {
  const { namespace } = query
  const [node, all] = await Promise.all([
    readNode(client, query.node),
    listOnNode<Job>(client, `/apis/batch/v1/namespaces/${namespace}/jobs`, query.node),
  ])
  if (node === undefined && all.length === 0) throw notFound('node', query.node, namespace)
  const { work, past = {} } = node === undefined ? {} : recordOf(node)
  const recorded = [work?.plan ?? '', ...Object.keys(past)].flatMap((key) =>
    key.startsWith(`${namespace}/`) ? key.slice(namespace.length + 1) : [],
  )
  const stateOf = (plan: string): PlanOnNode => ({
    plan,
    jobs: lastAttempt(all.filter((job) => safeName(planOf(job)) === safeName(plan))),
    work: node && workOn(node, `${namespace}/${plan}`),
    failure: past[`${namespace}/${plan}`],
  })
  // A prepare Job's label has the shortened name of its Plan, so the record's name takes
  // precedence.
  const names = new Map([...all.map(planOf), ...recorded].map((name) => [safeName(name), name]))
  const ranked = [...names.values()].map(stateOf).toSorted(
    inOrder(
      firstIf(isRunning),
      firstIf((state) => !isRunning(state) && hasFailed(state)),
      (a, b) => lastTimeOf(b).localeCompare(lastTimeOf(a)),
    ),
  )
  const chosen = query.plan === undefined ? ranked[0] : stateOf(query.plan)
  const pods =
    chosen?.jobs[0] === undefined
      ? []
      : await listOnNode<Pod>(client, `/api/v1/namespaces/${namespace}/pods`, query.node)
  return {
    node,
    plan: chosen?.plan,
    otherPlans: ranked.flatMap(({ plan }) => (plan === chosen?.plan ? [] : plan)),
    jobs: (chosen?.jobs ?? []).map((job) => ({
      job,
      pods: pods.filter(({ metadata }) =>
        metadata?.ownerReferences?.some(({ uid }) => uid === job.metadata?.uid),
      ),
    })),
    work: chosen?.work,
    failure: chosen?.failure,
  }
}

interface PlanOnNode extends Pick<NodeJobs, 'work' | 'failure'> {
  readonly plan: string
  readonly jobs: readonly Job[]
}

/** Upgrade Jobs have SUC's labels, and prepare Jobs have Drover's. Returns the oldest first. */
async function listOnNode<T extends Job | Pod>(
  client: Client,
  path: string,
  node: string,
): Promise<T[]> {
  const value = safeName(node)
  const lists = await Promise.all(
    [`${LABEL_OUR_NODE}=${value},${LABEL_ROLE}=prepare`, `${LABEL_NODE}=${value}`].map(
      (labelSelector) => client.list<T>(path, { query: { labelSelector } }),
    ),
  )
  return lists
    .flatMap(({ items }) => items)
    .toSorted((a, b) => createdAt(a).localeCompare(createdAt(b)))
}

const createdAt = (object: Job | Pod | undefined): string =>
  object?.metadata?.creationTimestamp ?? ''

const planOf = ({ metadata }: Job): string =>
  metadata?.labels?.[LABEL_PLAN] ?? metadata?.labels?.[LABEL_OUR_PLAN] ?? ''

export const isPrepareJob = ({ metadata }: Job): boolean =>
  metadata?.labels?.[LABEL_ROLE] === 'prepare'

/** The condition that has ended the Job, if any. */
export const endOf = ({ status }: Job) =>
  status?.conditions?.find(
    ({ type, status }) => status === 'True' && (type === 'Complete' || type === 'Failed'),
  )

function lastAttempt(jobs: readonly Job[]): Job[] {
  const attemptOf = (job: Job | undefined): string =>
    [ANNOTATION_CLAIM, ANNOTATION_ATTEMPT].map((key) => job?.metadata?.annotations?.[key]).join()
  const same = jobs.filter((job) => attemptOf(job) === attemptOf(jobs.at(-1)))
  return [same.findLast(isPrepareJob), same.findLast((job) => !isPrepareJob(job))].filter(
    (job) => job !== undefined,
  )
}

const isRunning = ({ jobs, work }: PlanOnNode): boolean =>
  work?.startedAt !== undefined || jobs.some((job) => endOf(job) === undefined)

const hasFailed = ({ jobs, failure }: PlanOnNode): boolean =>
  failure !== undefined || jobs.some((job) => endOf(job)?.type === 'Failed')

const lastTimeOf = ({ jobs, work, failure }: PlanOnNode): string =>
  work?.claimedAt ?? failure?.at ?? createdAt(jobs.at(-1))
