/** Sends evictions, retries those that were refused, and says why they were. */
import type { DrainSpec } from '../../../api/plan/plan.ts'
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import { budgetsFor } from '../../../kube/objects/pod-disruption-budget.ts'
import type { PodDisruptionBudget } from '../../../kube/objects/types.ts'
import { evictionGraceSeconds } from '../../../suc/drain.ts'
import type { EvictionAnswer, NodeView } from '../../reconcile/cluster-state.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import { uidOfPod } from '../../workloads/pace.ts'
import { podName } from './filters.ts'
import { VIEW_POLL_MS } from './list-pods.ts'
import { endedBy, type EvictionObstacle, isLasting } from './obstacles.ts'

/** kubectl waits this long after a refused eviction. */
export const EVICTION_RETRY_MS = 5000

/**
 * While a budget's status allows no disruption, an eviction is refused. It is still retried at this
 * interval.
 */
const EVICTION_BLOCKED_RETRY_MS = 60_000

const MAX_EVICTIONS_PER_RECONCILE = 20

interface Evictions {
  readonly pods: readonly DrainPod[]
  readonly obstacles: readonly EvictionObstacle[]
  /** Those that `workloads: Protect` relies on. */
  readonly pacingBudgets: readonly PodDisruptionBudget[]
  readonly node: NodeView
  readonly drain: DrainSpec
  /** The status already says that this drain needs an operator. */
  readonly reportedStuck: boolean
}

/** `retryAt` is a monotonic time. */
type Eviction =
  | { readonly is: 'Leaving' }
  | { readonly is: 'Due' }
  /** A budget will probably refuse it, but only the API server's answer counts. */
  | { readonly is: 'Obstructed'; readonly obstacle: EvictionObstacle }
  | RefusedEviction
  /** No eviction can succeed there. Like kubectl, keep trying until the pod is deleted. */
  | { readonly is: 'InDeletedNamespace'; readonly retryAt: number }

interface RefusedEviction {
  readonly is: 'Refused'
  readonly pod: DrainPod
  readonly refusal: EvictionAnswer
  readonly obstacle: EvictionObstacle | undefined
  readonly retryAt: number
}

export const lastAnswerFor = (pod: DrainPod, { cluster }: Reconcile): EvictionAnswer | undefined =>
  cluster.observed.evictions.get(uidOfPod(pod))

/** Evicts the pods that are due for a first or another try, and returns what blocks the others. */
export function evictPods(
  evictions: Evictions,
  reconcile: Reconcile,
): { blockers: Blocker[]; inDeletedNamespace: DrainPod | undefined } {
  const blockers: Blocker[] = []
  let inDeletedNamespace: DrainPod | undefined
  let sent = 0
  for (const pod of evictions.pods) {
    const eviction = evictionOf(pod, evictions, reconcile)
    if (eviction.is === 'Leaving') continue
    if (eviction.is === 'InDeletedNamespace') inDeletedNamespace ??= pod
    if (eviction.is === 'Obstructed')
      blockers.push(obstacleBlocker(eviction.obstacle, evictions, reconcile))
    if (eviction.is === 'Refused') blockers.push(refusalBlocker(eviction, evictions, reconcile))
    if ('retryAt' in eviction && reconcile.now.mono < eviction.retryAt) {
      if (eviction.is === 'Refused') reconcile.wakeAt(eviction.retryAt)
      continue
    }
    if (awaitsBudgets(pod, eviction, evictions, reconcile)) continue
    if (sent >= MAX_EVICTIONS_PER_RECONCILE) break
    sendEviction(pod, evictions.drain, reconcile)
    sent++
  }
  return { blockers, inDeletedNamespace }
}

/**
 * Protect leaves the pace to a budget, and starts no replacement for a pod that cannot leave. If
 * that budget has been deleted, all its evictions would pass. So each follows a recent read, also
 * after an outage, and each try that a budget blocks follows a new one.
 */
function awaitsBudgets(
  pod: DrainPod,
  eviction: Eviction,
  { pacingBudgets }: Evictions,
  reconcile: Reconcile,
): boolean {
  const { now, timers } = reconcile
  const read = reconcile.answer('budgets', 'all')
  if (read?.is !== 'Ok' || budgetsFor(pod, pacingBudgets).length === 0) return false
  const isObstructed = 'obstacle' in eviction && eviction.obstacle !== undefined
  const predatesTry =
    isObstructed && read.at < timers.keepAndGetStart('evictionDue', uidOfPod(pod)).mono
  // A read counts until the next should have ended, so that slow reads do not slow the drain.
  const isRecent = now.mono - read.at <= VIEW_POLL_MS + 2 * (read.tookMs ?? 0)
  if (isRecent && !predatesTry) return false
  reconcile.ask('budgets', 'all', 0)
  return true
}

function evictionOf(pod: DrainPod, { obstacles }: Evictions, reconcile: Reconcile): Eviction {
  if (pod.metadata?.deletionTimestamp !== undefined) return { is: 'Leaving' }
  const answer = lastAnswerFor(pod, reconcile)
  // Already evicted; the next list will show it.
  if (answer?.sent === true && reconcile.now.mono < answer.at + EVICTION_RETRY_MS)
    return { is: 'Leaving' }
  const obstacle = obstacles.find((candidate) => candidate.pod === pod)
  if (answer?.sent !== false)
    return obstacle === undefined ? { is: 'Due' } : { is: 'Obstructed', obstacle }
  if (answer.namespaceTerminating === true)
    return { is: 'InDeletedNamespace', retryAt: answer.at + EVICTION_RETRY_MS }
  const delayMs = obstacle === undefined ? EVICTION_RETRY_MS : EVICTION_BLOCKED_RETRY_MS
  return { is: 'Refused', pod, refusal: answer, obstacle, retryAt: answer.at + delayMs }
}

export function obstacleBlocker(
  obstacle: EvictionObstacle,
  { node, reportedStuck }: Pick<Evictions, 'node' | 'reportedStuck'>,
  reconcile: Reconcile,
): Blocker {
  return blocker('DrainBlocked', `on node ${node.name}, ${obstacle.message}`, {
    // A new leader's timers start again, which must not hide that an operator is needed.
    endedBy: isLasting(obstacle) && reportedStuck ? 'person' : endedBy(obstacle, reconcile),
    ...blockedByBudget(obstacle),
  })
}

function refusalBlocker(
  eviction: RefusedEviction,
  evictions: Evictions,
  reconcile: Reconcile,
): Blocker {
  const { pod, refusal, obstacle } = eviction
  const retryAt = reconcile.now.wall + eviction.retryAt - reconcile.now.mono
  const message = `on node ${evictions.node.name}, ${refusalText(pod, refusal)}`
  // A missing permission has to be granted, whatever the budgets allow.
  if (refusal.forbidden === true)
    return blocker('Refused', message, { ...blockedByBudget(obstacle), retryAt })
  if (obstacle === undefined) return blocker('DrainBlocked', message, { retryAt })
  return { ...obstacleBlocker(obstacle, evictions, reconcile), retryAt }
}

const refusalText = (pod: DrainPod, { byBudget, message }: EvictionAnswer): string =>
  byBudget === true
    ? `a PodDisruptionBudget refused the eviction of pod ${podName(pod)}; retrying`
    : `the eviction of pod ${podName(pod)} was refused (${message})`

function blockedByBudget(obstacle: EvictionObstacle | undefined): { blockedBy?: string } {
  const budget = obstacle?.budgets[0]?.metadata
  if (budget === undefined) return {}
  return { blockedBy: `PodDisruptionBudget/${budget.namespace ?? ''}/${budget.name ?? ''}` }
}

function sendEviction(pod: DrainPod, drain: DrainSpec, reconcile: Reconcile): void {
  const uid = uidOfPod(pod)
  const graceSeconds = evictionGraceSeconds(drain)
  reconcile.step(`pod ${uid}`, [
    {
      is: drain.disableEviction === true ? 'deletePod' : 'evict',
      pod: { namespace: pod.metadata?.namespace ?? '', name: pod.metadata?.name ?? '', uid },
      ...(graceSeconds === undefined ? {} : { graceSeconds }),
    },
  ])
}
