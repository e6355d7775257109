/**
 * Evicts the pods of a node. Each reconcile checks the remaining pods, by UID, and evicts those
 * that are next in order.
 */
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import type { Work } from '../../../api/state/record.ts'
import { formatTime } from '../../../base/clock.ts'
import { plural, upToFive } from '../../../base/text.ts'
import { evictionGraceSeconds } from '../../../suc/drain.ts'
import { upToThree } from '../../reconcile/events.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { isDetachedPod } from '../../workloads/identity.ts'
import { podName } from './filters.ts'
import { endedBy, findEvictionObstacles, isLasting, type EvictionObstacle } from './obstacles.ts'
import { askForPods, drainOptionsOf, listDrainPods } from './list-pods.ts'
import { type Protection, protectWorkloads } from './protect.ts'
import type { Completing } from './rules.ts'
import { longGracePeriod, stuckPod } from './terminating.ts'
import { drainLimitMs } from './time-limit.ts'

/** kubectl waits this long after a refused eviction. */
const EVICTION_RETRY_MS = 5000

/**
 * While a budget's status allows no disruption, an eviction is refused. It is still retried at this
 * interval.
 */
const EVICTION_BLOCKED_RETRY_MS = 60_000

const VIEW_POLL_MS = 2000

/** Used while all remaining pods may run to completion. */
const COMPLETION_POLL_MS = 15_000

/**
 * Used when the drain is done but the start waits for something else. Only pods that tolerate the
 * cordon can arrive on the node.
 */
const DONE_MAX_AGE_MS = 60_000

/**
 * A drain that still waits for budgets or terminating pods after this long may wait for hours, so
 * the pods are read less often.
 */
const LONG_DRAIN_MS = 300_000

const MAX_EVICTIONS_PER_RECONCILE = 20

/**
 * A timed-out drain fails when its pods could not be read for this long. An API server that
 * restarts is back sooner.
 */
const UNREADABLE_MS = 60_000

/** An interrupted drain gets at least this long when it continues. */
const RESUME_GRACE_MS = 120_000

export interface Draining {
  readonly rollout: Rollout
  readonly node: NodeView
  readonly work: Work
  /** Monotonic time of the cordon. */
  readonly since: number
  /** Wall-clock time from which drain.timeout counts. */
  readonly startedAtMs: number
}

export type DrainProgress =
  | { readonly is: 'inProgress'; readonly blockers: readonly Blocker[] }
  /** `left`: pods whose eviction was refused until the timeout (`drain.onTimeout: Proceed`). */
  | { readonly is: 'done'; readonly left?: string }
  /** The drain has timed out, and pods remain. */
  | { readonly is: 'overdue'; readonly message: string }

export function drainNode(draining: Draining, reconcile: Reconcile): DrainProgress {
  const { rollout, node, since } = draining
  const { cluster, now } = reconcile
  const options = drainOptionsOf(rollout, node)
  const inProgress = (...blockers: Blocker[]): DrainProgress => ({ is: 'inProgress', blockers })
  const proceeds = rollout.rules.drain.onTimeout === 'Proceed'
  const over = hasTimedOut(draining, reconcile)
  const listing = listDrainPods(
    rollout,
    node,
    { since, startedAtMs: draining.startedAtMs, over },
    reconcile,
  )
  if (!listing.ok) {
    const lost =
      listing.failed &&
      reconcile.timers.elapsed('podsUnreadable', `${rollout.key} ${node.uid}`, UNREADABLE_MS)
    if (lost && over && !proceeds)
      return { is: 'overdue', message: `the drain timed out; ${listing.blocker.message}` }
    return inProgress((listing.failed ? undefined : lastReported(rollout, node)) ?? listing.blocker)
  }
  const { verdicts, refused, budgets, budgetsUnread } = listing
  if (refused.length > 0) {
    askForPods(node, EVICTION_RETRY_MS, reconcile)
    if (over && !proceeds)
      return { is: 'overdue', message: `the drain timed out; ${refused.join('; ')}` }
    return inProgress(blocker('DrainImpossible', refused.join('; ')))
  }
  const remaining = verdicts.filter(
    ({ action }) => action === 'evict' || action === 'wait' || action === 'complete',
  )
  const left = remaining.map(({ pod }) => pod)
  const names = left.map(podName)
  // After the timeout, the order in the policy's rules no longer applies.
  const first = Math.min(...remaining.map(({ order }) => order))
  const current = remaining.filter(({ order }) => over || order === first)
  const due = current.flatMap(({ action, pod }) => (action === 'evict' ? [pod] : []))
  const protection = protectWorkloads(
    {
      ...draining,
      remaining: left,
      budgets: budgetsUnread === undefined ? budgets : undefined,
      bypassesBudgets: options.disableEviction === true,
    },
    due,
    reconcile,
  )
  const evict = due.filter((pod) => !protection.held.has(pod))
  const completing = current.flatMap((verdict) => (verdict.action === 'complete' ? [verdict] : []))
  const obstacles =
    options.disableEviction === true
      ? []
      : findEvictionObstacles(evict, budgets, rollout.rules.drain.freedByOperator)
  if (draining.work.moved !== undefined && !obstacles.every(isLasting))
    reconcile.timers.since('evictionsBlocked', node.uid)
  const blocked = obstacles.map((obstacle) => withoutReplacement(obstacle, protection))
  if (left.length === 0) {
    askForPods(node, DONE_MAX_AGE_MS, reconcile)
    return { is: 'done' }
  }
  const stuck =
    evict.length > 0 &&
    evict.every((pod) => cluster.observed.evictions.get(pod.metadata?.uid ?? '')?.sent === false)
  const blockedLong = blocked.length === evict.length && now.mono - since > LONG_DRAIN_MS
  const onlyCompleting = completing.length === current.length
  askForPods(
    node,
    onlyCompleting || blockedLong ? COMPLETION_POLL_MS : stuck ? EVICTION_RETRY_MS : VIEW_POLL_MS,
    reconcile,
  )
  if (over) {
    if (!proceeds)
      return {
        is: 'overdue',
        message: `the drain timed out with pods remaining: ${upToFive(names)}`,
      }
    if (left.every((pod) => protection.held.has(pod) || isRefused(pod, since, reconcile)))
      return { is: 'done', left: upToFive(names) }
  }
  const terminating = left.filter((pod) => pod.metadata?.deletionTimestamp !== undefined)
  const reportedStuck = lastReported(rollout, node)?.endedBy === 'person'
  const stuckTerminating = stuckPod(
    { pods: terminating, node, drain: options, reportedStuck },
    reconcile,
  )
  const waits: Blocker[] = completing
    .slice(0, 1)
    .map((verdict) => completionBlocker(verdict, completing.length, node, reconcile))
  const { blockers, inDeletedNamespace } = evictPods(draining, evict, blocked, reconcile)
  waits.push(...blockers, ...protection.blockers)
  // Pods that have their own time limit for completing are not late.
  if (onlyCompleting && completing.every(({ untilMs }) => untilMs !== undefined))
    return inProgress(...waits)
  const count = `${plural(left.length, 'pod')} left on node ${node.name}`
  const unread =
    budgetsUnread === undefined ? '' : `; cannot read the PodDisruptionBudgets: ${budgetsUnread}`
  const summary = withDelay(
    `${count}: ${upToThree(names)}${unread}`,
    terminating,
    inDeletedNamespace,
    reconcile,
  )
  return inProgress(
    ...waits,
    ...(stuckTerminating === undefined ? [] : [stuckTerminating]),
    summary,
  )
}

/** The budget counts the replacement of a detached pod, and so seems to be only exhausted. */
function withoutReplacement(
  obstacle: EvictionObstacle,
  { unreplaced }: Protection,
): EvictionObstacle {
  const why = unreplaced.get(obstacle.pod)
  if (why === undefined || !isDetachedPod(obstacle.pod)) return obstacle
  return { ...obstacle, cause: 'NeverAllows', message: `${obstacle.message}, and ${why}` }
}

/** Evicts the pods that are due for a first or another try, and returns what blocks the others. */
function evictPods(
  draining: Draining,
  pods: readonly DrainPod[],
  obstacles: readonly EvictionObstacle[],
  reconcile: Reconcile,
): { blockers: Blocker[]; inDeletedNamespace: DrainPod | undefined } {
  const { rollout, node } = draining
  const { cluster, now } = reconcile
  const options = rollout.plan.spec.drain ?? {}
  const grace = evictionGraceSeconds(options)
  const blockers: Blocker[] = []
  let sent = 0
  let inDeletedNamespace: DrainPod | undefined
  for (const pod of pods) {
    const uid = pod.metadata?.uid ?? ''
    if (pod.metadata?.deletionTimestamp !== undefined) continue
    const answer = cluster.observed.evictions.get(uid)
    // Already evicted; the next list will show it.
    if (answer?.sent === true && now.mono < answer.at + EVICTION_RETRY_MS) continue
    const obstacle = obstacles.find((candidate) => candidate.pod === pod)
    const refused = answer?.sent === false ? answer : undefined
    if (refused?.namespaceTerminating === true) {
      // No eviction can succeed there. Like kubectl, keep trying until the namespace controller has
      // deleted the pod.
      inDeletedNamespace ??= pod
      if (now.mono < refused.at + EVICTION_RETRY_MS) continue
    } else if (refused !== undefined || obstacle !== undefined) {
      const budget = obstacle?.budgets[0]?.metadata
      const retryAt =
        refused === undefined
          ? undefined
          : refused.at + (obstacle === undefined ? EVICTION_RETRY_MS : EVICTION_BLOCKED_RETRY_MS)
      const forbidden = refused?.forbidden === true
      const answered =
        refused?.byBudget === true
          ? `a PodDisruptionBudget refused the eviction of pod ${podName(pod)}; retrying`
          : `the eviction of pod ${podName(pod)} was refused (${refused?.message})`
      const why = (forbidden ? undefined : obstacle?.message) ?? answered
      const message = `on node ${node.name}, ${why}`
      blockers.push(
        blocker(forbidden ? 'Refused' : 'DrainBlocked', message, {
          ...(obstacle === undefined || forbidden
            ? {}
            : {
                endedBy:
                  isLasting(obstacle) && lastReported(rollout, node)?.endedBy === 'person'
                    ? 'person'
                    : endedBy(obstacle, reconcile),
              }),
          ...(budget === undefined
            ? {}
            : { blockedBy: `PodDisruptionBudget/${budget.namespace ?? ''}/${budget.name ?? ''}` }),
          ...(retryAt === undefined ? {} : { retryAt: now.wall + retryAt - now.mono }),
        }),
      )
      if (retryAt !== undefined && now.mono < retryAt) {
        reconcile.wakeAt(retryAt)
        continue
      }
    }
    if (sent++ >= MAX_EVICTIONS_PER_RECONCILE) break
    const ref = { namespace: pod.metadata?.namespace ?? '', name: pod.metadata?.name ?? '', uid }
    const more = grace === undefined ? {} : { graceSeconds: grace }
    reconcile.step(`pod ${uid}`, [
      options.disableEviction === true
        ? { do: 'deletePod', pod: ref, ...more }
        : { do: 'evict', pod: ref, ...more },
    ])
  }
  return { blockers, inDeletedNamespace }
}

/**
 * Adds to the list of remaining pods why one of them takes longer than usual, although nothing is
 * wrong with it.
 */
function withDelay(
  remaining: string,
  terminating: readonly DrainPod[],
  inDeletedNamespace: DrainPod | undefined,
  reconcile: Reconcile,
): Blocker {
  if (inDeletedNamespace !== undefined) {
    const name = podName(inDeletedNamespace)
    const why =
      `pod ${name} is in a terminating namespace; ` +
      'waiting for the namespace controller to delete it'
    return blocker('Draining', `${why}; ${remaining}`, { blockedBy: `Pod/${name}` })
  }
  const grace = longGracePeriod(terminating, reconcile)
  if (grace === undefined) return blocker('Draining', remaining)
  return blocker('Draining', `${grace.text}; ${remaining}`, {
    blockedBy: `Pod/${podName(grace.pod)}`,
    retryAt: grace.endsAt,
  })
}

/**
 * Returns the blocker that another leader reported for this drain. It is kept until the pods are
 * read, so that a stalled Plan does not briefly appear to make progress.
 */
function lastReported({ plan }: Rollout, { name }: NodeView): Blocker | undefined {
  const { phase, reason, message, endedBy, blockedBy } =
    plan.status.nodeStatuses?.find((status) => status.name === name) ?? {}
  if (phase !== 'Draining' || reason !== 'DrainBlocked') return undefined
  return blocker(reason, message ?? '', {
    ...(endedBy === 'person' ? { endedBy } : {}),
    ...(blockedBy === undefined ? {} : { blockedBy }),
  })
}

function hasTimedOut({ rollout, since, startedAtMs }: Draining, reconcile: Reconcile): boolean {
  const { now } = reconcile
  const limitMs = drainLimitMs(rollout, reconcile.cluster.settings.job)
  if (limitMs === undefined) return false
  // Nothing was evicted during a pause, or while no controller ran.
  const end = Math.max(
    startedAtMs + limitMs,
    now.wall - now.mono + since + Math.min(limitMs, RESUME_GRACE_MS),
  )
  if (now.wall < end) reconcile.wakeAtWall(end)
  return now.wall >= end
}

function completionBlocker(
  { pod, untilMs }: Completing,
  count: number,
  node: NodeView,
  reconcile: Reconcile,
): Blocker {
  if (untilMs !== undefined) reconcile.wakeAtWall(untilMs)
  const until = untilMs === undefined ? '' : `, until ${formatTime(untilMs)} at the latest`
  const others = count === 1 ? '' : ` (and ${count - 1} more)`
  return blocker(
    'WaitingForCompletion',
    `waiting for pod ${podName(pod)}${others} on node ${node.name} to complete${until}`,
    {
      blockedBy: `Pod/${podName(pod)}`,
      ...(untilMs === undefined ? {} : { retryAt: untilMs }),
    },
  )
}

/**
 * A budget or a webhook has refused the eviction during this drain. A refusal from an earlier drain
 * may no longer apply, and a missing permission or an API server error says nothing about the pod.
 */
function isRefused(pod: DrainPod, since: number, { cluster }: Reconcile): boolean {
  const answer = cluster.observed.evictions.get(pod.metadata?.uid ?? '')
  const isDecided =
    answer?.sent === false &&
    answer.at >= since &&
    answer.forbidden !== true &&
    answer.undecided !== true
  return isDecided && pod.metadata?.deletionTimestamp === undefined
}
