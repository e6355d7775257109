/**
 * Evicts the pods of a node. Each reconcile checks the remaining pods, by UID, and evicts those
 * that are next in order.
 */
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import type { Work } from '../../../api/state/record.ts'
import { formatTime } from '../../../base/clock.ts'
import { plural, upToFive } from '../../../base/text.ts'
import type { PodDisruptionBudget } from '../../../kube/objects/types.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { upToThree } from '../../reconcile/events.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { isDetachedPod } from '../../workloads/identity.ts'
import { podName } from './filters.ts'
import type { FruitlessDrain } from './give-up.ts'
import {
  askForPods,
  drainOptionsOf,
  listDrainPods,
  type ListedPods,
  type UnlistedPods,
  VIEW_POLL_MS,
} from './list-pods.ts'
import { type EvictionObstacle, findEvictionObstacles, isLasting } from './obstacles.ts'
import { isFreedByReplacement } from './precheck.ts'
import { awaitDetachedPods, type Protection, protectWorkloads } from './protect.ts'
import type { Completing, RuledVerdict } from './rules.ts'
import { EVICTION_RETRY_MS, evictPods, lastAnswerFor, obstacleBlocker } from './send-evictions.ts'
import { longGracePeriod, stuckPod } from './terminating.ts'
import { drainLimitMs } from './time-limit.ts'
import { keepWaitsRunning } from './waits.ts'

/** For the last pods of a short drain, when the whole rollout waits for this one node. */
const LAST_PODS = { pollMs: 500, withinMs: 60_000 }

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
  /** It is in progress, but no longer waits for its replacements. */
  | ({ readonly is: 'fruitless'; readonly blockers: readonly Blocker[] } & FruitlessDrain)
  /** `left`: pods whose eviction was refused until the timeout (`drain.onTimeout: Proceed`). */
  | { readonly is: 'done'; readonly left?: string }
  /** The drain has timed out, and pods remain. */
  | { readonly is: 'overdue'; readonly message: string }

/** What the drain's time limit means now. With `drain.onTimeout: Proceed`, it fails no drain. */
type Timeout = 'NotReached' | 'Fails' | 'Proceeds'

/** The pods that remain in this reconcile, and what happens to them. */
interface Round {
  readonly left: readonly DrainPod[]
  /** They are next in order, and their workloads can spare them. */
  readonly evictable: readonly DrainPod[]
  /** They are next in order, and may run to completion. */
  readonly completing: readonly Completing[]
  /** No other pod is next in order. */
  readonly isOnlyCompleting: boolean
  readonly obstacles: readonly EvictionObstacle[]
  readonly pacingBudgets: readonly PodDisruptionBudget[]
  readonly protection: Protection
  readonly budgetsUnread: string | undefined
}

const inProgress = (...blockers: Blocker[]): DrainProgress => ({ is: 'inProgress', blockers })

export function drainNode(draining: Draining, reconcile: Reconcile): DrainProgress {
  const { rollout, node, since, startedAtMs } = draining
  const timeout = timeoutOf(draining, reconcile)
  const over = timeout !== 'NotReached'
  const listing = listDrainPods(rollout, node, { since, startedAtMs, over }, reconcile)
  if (listing.is === 'Failed') return awaitListing(draining, listing, timeout, reconcile)
  if (listing.refused.length > 0) {
    askForPods(node, EVICTION_RETRY_MS, reconcile)
    const why = listing.refused.join('; ')
    if (timeout === 'Fails') return { is: 'overdue', message: `the drain timed out; ${why}` }
    return inProgress(blocker('DrainImpossible', why))
  }

  const round = prepareRound(draining, listing, timeout, reconcile)
  if (round.left.length === 0) {
    askForPods(node, DONE_MAX_AGE_MS, reconcile)
    return { is: 'done' }
  }
  askForPods(node, pollIntervalMs(draining, round, reconcile), reconcile)
  if (isAboutToEnd(draining, round, reconcile)) reconcile.ask('drain', node.name, LAST_PODS.pollMs)
  const names = upToFive(round.left.map(podName))
  if (timeout === 'Fails')
    return { is: 'overdue', message: `the drain timed out with pods remaining: ${names}` }
  if (timeout === 'Proceeds' && mustAllStay(draining, round, reconcile))
    return { is: 'done', left: names }
  awaitDetachedPods(draining, reconcile)
  const blockers = evictRound(draining, round, reconcile)
  const waits = round.protection.ended
  if (waits.length === 0) return inProgress(...blockers)
  const limits = userLimits(draining, listing, round, reconcile)
  const awaitsOtherPods = limits.length > 0 || arePodsLeaving(round)
  return { is: 'fruitless', blockers: [...limits, ...blockers], waits, awaitsOtherPods }
}

const arePodsLeaving = ({ left, evictable, obstacles }: Round): boolean =>
  evictable.length > obstacles.length || left.some(isTerminating)

/**
 * What would hold the drain for any remaining pod, also before that pod's turn. A budget that passes
 * by itself may be waiting for the held pods, as Longhorn's does while their volumes are attached.
 */
function userLimits(
  { rollout, node }: Draining,
  listing: ListedPods,
  { left, protection }: Round,
  reconcile: Reconcile,
): Blocker[] {
  const completing = listing.verdicts.filter((verdict) => verdict.is === 'complete')
  if (completing[0] !== undefined)
    return [completionBlocker(completing[0], completing.length, node, reconcile)]
  if (drainOptionsOf(rollout, node).disableEviction === true) return []
  const reportedStuck = lastReported(rollout, node)?.endedBy === 'person'
  const pods = left
    .filter((pod) => !protection.ended.some((wait) => wait.pods.includes(pod)))
    .filter((pod) => !isFreedByReplacement(pod, rollout, listing, reconcile))
  return findEvictionObstacles(pods, listing.budgets, rollout.rules.drain.freedByOperator)
    .filter(isLasting)
    .slice(0, 1)
    .map((obstacle) => obstacleBlocker(obstacle, { node, reportedStuck }, reconcile))
}

const isTerminating = (pod: DrainPod): boolean => pod.metadata?.deletionTimestamp !== undefined

function timeoutOf(draining: Draining, reconcile: Reconcile): Timeout {
  if (!hasTimedOut(draining, reconcile)) return 'NotReached'
  return draining.rollout.rules.drain.onTimeout === 'Proceed' ? 'Proceeds' : 'Fails'
}

function awaitListing(
  { rollout, node }: Draining,
  listing: UnlistedPods,
  timeout: Timeout,
  reconcile: Reconcile,
): DrainProgress {
  awaitDetachedPods({ rollout, node }, reconcile)
  keepWaitsRunning(node, reconcile)
  if (!listing.failed) return inProgress(lastReported(rollout, node) ?? listing.blocker)
  // The timer has to run before the timeout too.
  const subject = `${rollout.key} ${node.uid}`
  const hasLasted = reconcile.timers.keepAndCheckElapsed('podsUnreadable', subject, UNREADABLE_MS)
  if (hasLasted && timeout === 'Fails')
    return { is: 'overdue', message: `the drain timed out; ${listing.blocker.message}` }
  return inProgress(listing.blocker)
}

/** Sorts the remaining pods, and begins to move the workloads of those that are next. */
function prepareRound(
  draining: Draining,
  { verdicts, budgets, budgetsUnread }: ListedPods,
  timeout: Timeout,
  reconcile: Reconcile,
): Round {
  const { rollout, node, work } = draining
  const bypassesBudgets = drainOptionsOf(rollout, node).disableEviction === true
  const remaining = verdicts.filter(hasToLeave)
  const left = remaining.map(({ pod }) => pod)
  // After the timeout, the order in the policy's rules no longer applies.
  const next = timeout === 'NotReached' ? firstInOrder(remaining) : remaining
  const due = next.filter((verdict) => verdict.is === 'evict').map(({ pod }) => pod)
  const protection = protectWorkloads(
    {
      ...draining,
      remaining: left,
      budgets: budgetsUnread === undefined ? budgets : undefined,
      bypassesBudgets,
    },
    due,
    reconcile,
  )
  const evictable = due.filter((pod) => !protection.held.has(pod))
  const obstacles = bypassesBudgets
    ? []
    : findEvictionObstacles(evictable, budgets, rollout.rules.drain.freedByOperator)
  if (work.moved !== undefined && !obstacles.every(isLasting))
    reconcile.timers.keepRunning('evictionsBlocked', node.uid)
  return {
    left,
    evictable,
    completing: next.filter((verdict) => verdict.is === 'complete'),
    isOnlyCompleting: next.every((verdict) => verdict.is === 'complete'),
    obstacles: obstacles.map((obstacle) => withoutReplacement(obstacle, protection)),
    pacingBudgets: rollout.rules.workloads === 'Protect' && !bypassesBudgets ? budgets : [],
    protection,
    budgetsUnread,
  }
}

const hasToLeave = ({ is }: RuledVerdict): boolean =>
  is === 'evict' || is === 'wait' || is === 'complete'

function firstInOrder(verdicts: readonly RuledVerdict[]): readonly RuledVerdict[] {
  const first = Math.min(...verdicts.map(({ order }) => order))
  return verdicts.filter(({ order }) => order === first)
}

function pollIntervalMs(
  { since }: Draining,
  { evictable, obstacles, isOnlyCompleting }: Round,
  reconcile: Reconcile,
): number {
  if (isOnlyCompleting) return COMPLETION_POLL_MS
  const areAllBlocked = obstacles.length === evictable.length
  if (areAllBlocked && reconcile.now.mono - since > LONG_DRAIN_MS) return COMPLETION_POLL_MS
  const wereAllRefused = evictable.every((pod) => lastAnswerFor(pod, reconcile)?.sent === false)
  if (evictable.length > 0 && wereAllRefused) return EVICTION_RETRY_MS
  return VIEW_POLL_MS
}

function isAboutToEnd(
  { rollout, since }: Draining,
  { left }: Round,
  reconcile: Reconcile,
): boolean {
  if (reconcile.now.mono - since > LAST_PODS.withinMs) return false
  if (reconcile.slots(rollout.key).size > 1) return false
  return left.every((pod) => isTerminating(pod) || lastAnswerFor(pod, reconcile)?.sent === true)
}

const mustAllStay = (
  { since }: Draining,
  { left, protection }: Round,
  reconcile: Reconcile,
): boolean => left.every((pod) => protection.held.has(pod) || isRefused(pod, since, reconcile))

/** Sends the round's evictions, and returns all that the drain waits for. */
function evictRound({ rollout, node }: Draining, round: Round, reconcile: Reconcile): Blocker[] {
  const { evictable, obstacles, pacingBudgets, protection } = round
  const drain = drainOptionsOf(rollout, node)
  const reportedStuck = lastReported(rollout, node)?.endedBy === 'person'
  const terminating = round.left.filter(isTerminating)
  const stuck = stuckPod({ pods: terminating, node, drain, reportedStuck }, reconcile)
  const waits = round.completing
    .slice(0, 1)
    .map((verdict) => completionBlocker(verdict, round.completing.length, node, reconcile))
  const { blockers, inDeletedNamespace } = evictPods(
    { pods: evictable, obstacles, pacingBudgets, node, drain, reportedStuck },
    reconcile,
  )
  waits.push(...blockers, ...protection.blockers)
  // Pods that have their own time limit for completing are not late.
  if (round.isOnlyCompleting && round.completing.every(({ untilMs }) => untilMs !== undefined))
    return waits
  if (stuck !== undefined) waits.push(stuck)
  return [
    ...waits,
    withDelay(remainingText(round, node), terminating, inDeletedNamespace, reconcile),
  ]
}

function remainingText({ left, budgetsUnread }: Round, node: NodeView): string {
  const count = `${plural(left.length, 'pod')} left on node ${node.name}`
  const unread =
    budgetsUnread === undefined ? '' : `; cannot read the PodDisruptionBudgets: ${budgetsUnread}`
  return `${count}: ${upToThree(left.map(podName))}${unread}`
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
function isRefused(pod: DrainPod, since: number, reconcile: Reconcile): boolean {
  const answer = lastAnswerFor(pod, reconcile)
  const isDecided =
    answer?.sent === false &&
    answer.at >= since &&
    answer.forbidden !== true &&
    answer.undecided !== true
  return isDecided && pod.metadata?.deletionTimestamp === undefined
}
