/** Explains why the terminating pods of a drained node are still there, and what ends the wait. */
import type { DrainSpec } from '../../../api/plan/plan.ts'
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import { formatTime } from '../../../base/clock.ts'
import type { NodeView } from '../../reconcile/cluster-state.ts'
import { upToThree } from '../../reconcile/events.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import { podName, skipWaitAfterMs } from './filters.ts'
import { terminatingSince } from './list-pods.ts'

/** Shorter grace periods are not worth a status update. */
const LONG_GRACE_SECONDS = 60

/** Kubelets and controllers need a moment to finish a deletion. */
const SETTLE_MS = 30_000

/** A pod that has been stuck for this long is unlikely to go away without an operator. */
const OPERATOR_AFTER_MS = 300_000

const MAX_FINALIZER_LENGTH = 100

export interface Terminating {
  readonly pods: readonly DrainPod[]
  readonly node: NodeView
  readonly drain: DrainSpec
  /**
   * The Plan's status already says that the drain needs an operator. A new leader must not withdraw
   * that while its timers start over.
   */
  readonly reportedStuck: boolean
}

/**
 * Returns a blocker for the most urgent pod that should be gone by now. Call it in every reconcile
 * of a drain, because it keeps timers.
 */
export function stuckPod(
  { pods, node, drain, reportedStuck }: Terminating,
  reconcile: Reconcile,
): Blocker | undefined {
  const firstSeen = reconcile.timers.keepAndGetStart('terminatingPods', node.uid).mono
  const stuck = pods.flatMap((pod) => {
    const cause = causeOf(pod, node, reconcile)
    if (cause === undefined) return []
    const uid = pod.metadata?.uid ?? ''
    const inherited =
      reportedStuck && reconcile.timers.keepAndGetStart('podStuck', uid).mono <= firstSeen
    if (!inherited && !reconcile.timers.keepAndCheckElapsed('podStuck', uid, SETTLE_MS)) return []
    return [
      {
        pod,
        cause,
        needsOperator:
          inherited || reconcile.timers.keepAndCheckElapsed('podStuck', uid, OPERATOR_AFTER_MS),
      },
    ]
  })
  const first = stuck.find(({ needsOperator }) => needsOperator) ?? stuck[0]
  if (first === undefined) return undefined
  const { pod, cause, needsOperator } = first
  const problem =
    `pod ${podName(pod)}${andMore(stuck.length)} on node ${node.name} is stuck terminating: ` +
    cause.problem
  const blockedBy = `Pod/${podName(pod)}`
  const skipAfterMs = skipWaitAfterMs(pod, drain)
  if (skipAfterMs !== undefined) {
    const retryAt = terminatingSince(pod, reconcile).wall + skipAfterMs
    const message =
      `${problem}; the drain stops waiting for the pod at ${formatTime(retryAt)} ` +
      '(drain.skipWaitForDeleteTimeout)'
    return blocker('DrainBlocked', message, { blockedBy, endedBy: 'time', retryAt })
  }
  if (!needsOperator)
    return blocker('DrainBlocked', `${problem}; waiting for ${cause.awaited}`, { blockedBy })
  const message = `${problem}; ${cause.remedy}, or set drain.skipWaitForDeleteTimeout in the Plan`
  return blocker('DrainBlocked', message, { blockedBy, endedBy: 'person' })
}

/** Returns a description of the long grace period that ends last, if a pod is within one. */
export function longGracePeriod(
  pods: readonly DrainPod[],
  reconcile: Reconcile,
): { pod: DrainPod; endsAt: number; text: string } | undefined {
  const within = pods
    .filter(({ metadata }) => (metadata?.deletionGracePeriodSeconds ?? 0) > LONG_GRACE_SECONDS)
    .map((pod) => ({ pod, endsAt: graceEndsAt(pod, reconcile) }))
    .filter(({ endsAt }) => endsAt > reconcile.now.wall)
  const [last] = within.toSorted((a, b) => b.endsAt - a.endsAt)
  if (last === undefined) return undefined
  const text =
    `pod ${podName(last.pod)}${andMore(within.length)} is shutting down; ` +
    `its grace period ends at ${formatTime(last.endsAt)}`
  return { ...last, text }
}

interface Cause {
  readonly problem: string
  /** What ends the wait without an operator. */
  readonly awaited: string
  readonly remedy: string
}

/** Returns undefined while the pod is shutting down normally. */
function causeOf(pod: DrainPod, node: NodeView, reconcile: Reconcile): Cause | undefined {
  const { finalizers = [], deletionGracePeriodSeconds = 0 } = pod.metadata ?? {}
  const overdue = graceEndsAt(pod, reconcile) <= reconcile.now.wall
  // The kubelet confirms that the containers have stopped by setting the grace period to 0. From
  // then on only finalizers keep a pod.
  if (deletionGracePeriodSeconds === 0)
    return finalizers.length === 0 ? undefined : keptByFinalizers(finalizers)
  // A kubelet that reports Ready=False is running, and may still stop the pod in time.
  if (node.ready === 'Unknown' || (node.ready === 'False' && overdue))
    return {
      problem: 'the node is not Ready, and its kubelet has not confirmed the deletion',
      awaited: 'the node to recover',
      remedy: 'repair the node',
    }
  if (!overdue) return undefined
  return {
    problem: "the pod's grace period is over, but the kubelet has not confirmed the deletion",
    awaited: "the kubelet to stop the pod's containers and unmount the pod's volumes",
    remedy: "check the pod's events and the kubelet's log",
  }
}

function keptByFinalizers(finalizers: readonly string[]): Cause {
  const names = upToThree(
    finalizers.map((name) =>
      name.length > MAX_FINALIZER_LENGTH ? `${name.slice(0, MAX_FINALIZER_LENGTH)}…` : name,
    ),
  )
  const [noun, verb] = finalizers.length === 1 ? ['finalizer', 'has'] : ['finalizers', 'have']
  return {
    problem: `${noun} ${names} ${verb} not been removed`,
    awaited: `the controller that owns the ${noun}`,
    remedy: `repair the controller that owns the ${noun}, remove the ${noun} manually`,
  }
}

/**
 * Wall-clock time. The deletion timestamp is the end of the grace period, and is the same for every
 * leader. It comes from the API server's clock, so it is used only for the status, and only if it
 * is not later than this controller's own estimate.
 */
function graceEndsAt(pod: DrainPod, reconcile: Reconcile): number {
  const { deletionTimestamp = '', deletionGracePeriodSeconds = 0 } = pod.metadata ?? {}
  const estimate = terminatingSince(pod, reconcile).wall + deletionGracePeriodSeconds * 1000
  const stated = Date.parse(deletionTimestamp)
  return stated < estimate ? stated : estimate
}

const andMore = (count: number): string => (count === 1 ? '' : ` (and ${count - 1} more)`)
