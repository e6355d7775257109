/**
 * Evicts the pods of a node. Each pass looks at the pods that are left, by UID, and evicts those
 * whose turn it is.
 */
import { type Blocker, blocker } from '../../../api/reasons.ts'
import { formatTime } from '../../../base/clock.ts'
import { evictionGraceSeconds } from '../../../suc/drain.ts'
import { upToFive, upToThree } from '../../reconcile/events.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { podName } from './filters.ts'
import { endedBy, forecast } from './forecast.ts'
import { askForPods, lookAtPods } from './look.ts'
import type { Completing } from './rules.ts'
import { longGracePeriod, stuckPod } from './terminating.ts'
import { drainLimitMs } from './time-limit.ts'

/** kubectl waits this long after a refused eviction. */
const EVICTION_RETRY_MS = 5000

/**
 * While the budget's status allows no disruption, an eviction is refused. It is still tried this
 * often.
 */
const EVICTION_BLOCKED_RETRY_MS = 60_000

const VIEW_POLL_MS = 2000

/** While all pods that are left may run to completion. */
const COMPLETION_POLL_MS = 15_000

/**
 * The drain is done, but the start waits for something else. Only pods that tolerate the cordon can
 * come to the node.
 */
const DONE_MAX_AGE_MS = 60_000

/**
 * A drain that still waits for budgets or terminating pods after so long may wait for hours, so the
 * pods are read less often.
 */
const LONG_MS = 300_000

const MAX_EVICTIONS_PER_RECONCILE = 20

/**
 * A drain whose time is over fails when its pods could not be read for this long. An API server
 * that restarts is back sooner.
 */
const UNREADABLE_MS = 60_000

/** A drain that was interrupted has at least so long when it goes on. */
const FIRST_LOOK_MS = 120_000

export interface Draining {
  readonly rollout: Rollout
  readonly node: NodeView
  /** Monotonic time of the cordon. */
  readonly since: number
  /** Wall-clock time from which drain.timeout counts. */
  readonly startedAtMs: number
}

export type DrainProgress =
  | { readonly is: 'underWay'; readonly blockers: readonly Blocker[] }
  /** `left`: pods whose eviction was refused to the end (`drain.onTimeout: Proceed`). */
  | { readonly is: 'done'; readonly left?: string }
  /** The drain's time is over, and pods are left. */
  | { readonly is: 'overdue'; readonly message: string }

export function drainNode(draining: Draining, reconcile: Reconcile): DrainProgress {
  const { rollout, node, since } = draining
  const { cluster, now } = reconcile
  const options = rollout.plan.spec.drain ?? {}
  const underWay = (...blockers: Blocker[]): DrainProgress => ({ is: 'underWay', blockers })
  const proceeds = rollout.rules.drain.onTimeout === 'Proceed'
  const over = isOver(draining, reconcile)
  const looked = lookAtPods(
    rollout,
    node,
    { since, startedAtMs: draining.startedAtMs, over },
    reconcile,
  )
  if (!looked.ok) {
    const lost =
      looked.failed &&
      reconcile.timers.elapsed('podsUnreadable', `${rollout.key} ${node.uid}`, UNREADABLE_MS)
    if (lost && over && !proceeds)
      return { is: 'overdue', message: `drain.timeout is over; ${looked.blocker.message}` }
    return underWay((looked.failed ? undefined : lastReported(rollout, node)) ?? looked.blocker)
  }
  const { verdicts, refused, budgets, budgetsUnread } = looked
  if (refused.length > 0) {
    askForPods(node, EVICTION_RETRY_MS, reconcile)
    if (over && !proceeds)
      return { is: 'overdue', message: `drain.timeout is over; ${refused.join('; ')}` }
    return underWay(blocker('DrainImpossible', refused.join('; ')))
  }
  const remaining = verdicts.filter(
    ({ action }) => action === 'evict' || action === 'wait' || action === 'complete',
  )
  const left = remaining.map(({ pod }) => pod)
  const names = left.map(podName)
  // When the time is over, the order of the policy's rules no longer counts.
  const first = Math.min(...remaining.map(({ order }) => order))
  const current = remaining.filter(({ order }) => over || order === first)
  const evict = current.flatMap(({ action, pod }) => (action === 'evict' ? [pod] : []))
  const completing = current.flatMap((verdict) => (verdict.action === 'complete' ? [verdict] : []))
  const blocked = options.disableEviction === true ? [] : forecast(evict, budgets)
  if (left.length === 0) {
    askForPods(node, DONE_MAX_AGE_MS, reconcile)
    return { is: 'done' }
  }
  const stuck =
    evict.length > 0 &&
    evict.every((pod) => cluster.observed.evictions.get(pod.metadata?.uid ?? '')?.sent === false)
  const blockedLong = blocked.length === evict.length && now.mono - since > LONG_MS
  const patient = completing.length === current.length
  askForPods(
    node,
    patient || blockedLong ? COMPLETION_POLL_MS : stuck ? EVICTION_RETRY_MS : VIEW_POLL_MS,
    reconcile,
  )
  if (over) {
    if (!proceeds)
      return { is: 'overdue', message: `drain.timeout is over; left: ${upToFive(names)}` }
    if (left.every((pod) => isRefused(pod, since, reconcile)))
      return { is: 'done', left: upToFive(names) }
  }
  const terminating = left.filter((pod) => pod.metadata?.deletionTimestamp !== undefined)
  const reportedStuck = lastReported(rollout, node)?.endedBy === 'person'
  const stuckTerminating = stuckPod(
    { pods: terminating, node, drain: options, reportedStuck },
    reconcile,
  )
  const grace = evictionGraceSeconds(options)
  let sent = 0
  let inDeletedNamespace: DrainPod | undefined
  const waits: Blocker[] = completing
    .slice(0, 1)
    .map((verdict) => completion(verdict, completing.length, node, reconcile))
  for (const pod of evict) {
    const uid = pod.metadata?.uid ?? ''
    if (pod.metadata?.deletionTimestamp !== undefined) continue
    const answer = cluster.observed.evictions.get(uid)
    // Evicted already; the list that shows it is on its way.
    if (answer?.sent === true && now.mono < answer.at + EVICTION_RETRY_MS) continue
    const entry = blocked.find((candidate) => candidate.pod === pod)
    const refused = answer?.sent === false ? answer : undefined
    if (refused?.namespaceTerminating === true) {
      // No eviction can succeed there. Like kubectl, keep trying until the namespace controller has
      // deleted the pod.
      inDeletedNamespace ??= pod
      if (now.mono < refused.at + EVICTION_RETRY_MS) continue
    } else if (refused !== undefined || entry !== undefined) {
      const budget = entry?.budgets[0]?.metadata
      const retryAt =
        refused === undefined
          ? undefined
          : refused.at + (entry === undefined ? EVICTION_RETRY_MS : EVICTION_BLOCKED_RETRY_MS)
      const forbidden = refused?.forbidden === true
      const answered =
        refused?.byBudget === true
          ? `a PodDisruptionBudget refused the eviction of pod ${podName(pod)} a moment ago; it is tried again`
          : `pod ${podName(pod)} cannot be evicted: ${refused?.message}`
      const why = (forbidden ? undefined : entry?.message) ?? answered
      waits.push(
        blocker(forbidden ? 'Refused' : 'DrainBlocked', `node ${node.name}: ${why}`, {
          ...(entry === undefined || forbidden
            ? {}
            : {
                endedBy:
                  entry.forever && lastReported(rollout, node)?.endedBy === 'person'
                    ? 'person'
                    : endedBy(entry, reconcile),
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
  // Pods that have a time of their own to end are not late.
  if (patient && completing.every(({ untilMs }) => untilMs !== undefined)) return underWay(...waits)
  const count = `${left.length} pod${left.length === 1 ? '' : 's'} left on node ${node.name}`
  const unread =
    budgetsUnread === undefined
      ? ''
      : `; the PodDisruptionBudgets could not be read: ${budgetsUnread}`
  const summary = withDelay(
    `${count}: ${upToThree(names)}${unread}`,
    terminating,
    inDeletedNamespace,
    reconcile,
  )
  return underWay(...waits, ...(stuckTerminating === undefined ? [] : [stuckTerminating]), summary)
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
    const why = `pod ${name} is in a terminating namespace; waiting for the namespace controller to delete it`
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
 * What the status says of a drain that another leader began. It stands until the pods are read, so
 * that a Plan that is stalled does not seem to go on for a moment.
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

function isOver({ rollout, since, startedAtMs }: Draining, reconcile: Reconcile): boolean {
  const { now } = reconcile
  const limitMs = drainLimitMs(rollout, reconcile.cluster.settings.job)
  if (limitMs === undefined) return false
  // Nothing was evicted during a pause, or while no controller ran.
  const end = Math.max(
    startedAtMs + limitMs,
    now.wall - now.mono + since + Math.min(limitMs, FIRST_LOOK_MS),
  )
  if (now.wall < end) reconcile.wakeAtWall(end)
  return now.wall >= end
}

function completion(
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
    `node ${node.name}: pod ${podName(pod)}${others} may come to its own end${until}`,
    {
      blockedBy: `Pod/${podName(pod)}`,
      ...(untilMs === undefined ? {} : { retryAt: untilMs }),
    },
  )
}

/**
 * A budget or a webhook has refused the eviction during this drain; what it said before an earlier
 * drain ended may no longer hold. A missing permission or a failed API server says nothing about
 * the pod.
 */
function isRefused(pod: DrainPod, since: number, { cluster }: Reconcile): boolean {
  const answer = cluster.observed.evictions.get(pod.metadata?.uid ?? '')
  const judged =
    answer?.sent === false &&
    answer.at >= since &&
    answer.forbidden !== true &&
    answer.undecided !== true
  return judged && pod.metadata?.deletionTimestamp === undefined
}
