/** Decides what a drain does next with the Ready pods that one workload has on its node. */
import { budgetsFor } from '../../kube/objects/pod-disruption-budget.ts'
import type { PodDisruptionBudget } from '../../kube/objects/types.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { claimOf } from '../reconcile/node.ts'
import type { DrainPod } from '../reconcile/questions.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { stampNow } from '../reconcile/stamps.ts'
import type { WorkloadPod } from '../reconcile/workload.ts'
import { isOutOfTraffic, refusalToDetach, stopsAbruptly } from './detach.ts'
import { grantsOf } from './grants.ts'
import { volumeClaimsOf } from './identity.ts'
import { lacksPodOfFailedNode, type Move, movesOf } from './moves.ts'
import { obstacleToReplacing } from './replace-first.ts'
import { startLimitMs } from './stalls.ts'
import { firstBrokenInOrder, ordinalOf, type Tally } from './tally.ts'

/** How long a drain waits for something that its own cordon may be preventing. */
export const DOUBT_MS = 120_000

/** A read of the budgets also fails while an API server restarts, which takes less time. */
const UNREADABLE_MS = 120_000

/** A drain that has been blocked for this long lets the others go first. */
const BLOCKED_MS = 300_000

/** How far the status of a large workload may lag behind an eviction. */
const STATUS_LAG_MS = 5_000

export interface PacedDrain {
  readonly node: NodeView
  /** All pods that have yet to leave the node. */
  readonly remaining: readonly DrainPod[]
  /** Undefined when they cannot be read. */
  readonly budgets: readonly PodDisruptionBudget[] | undefined
  /** The Plan deletes pods instead of evicting them. */
  readonly bypassesBudgets: boolean
}

export type NextMove =
  | { readonly is: 'Evict'; readonly pods: readonly DrainPod[] }
  /** No other pod takes their place first. */
  | { readonly is: 'Interrupt'; readonly pods: readonly DrainPod[]; readonly why: string }
  | { readonly is: 'Detach' | 'Retire'; readonly pod: WorkloadPod }
  | { readonly is: 'AwaitReplacement' }
  | { readonly is: 'AwaitTurn' }
  /** No pod would be created in their place. */
  | { readonly is: 'Stay' }

export const uidOfPod = ({ metadata }: DrainPod): string => metadata?.uid ?? ''

/** The workload, as the drain of one node sees it. */
interface Situation extends PacedDrain {
  readonly tally: Tally
  readonly own: readonly DrainPod[]
  /** The drains that go first, and the nodes that are past theirs. */
  readonly ahead: readonly Move[]
}

export function paceOf(
  drain: PacedDrain,
  tally: Tally,
  own: readonly DrainPod[],
  reconcile: Reconcile,
): NextMove {
  const moves = movesOf(tally.id, reconcile)
  const turn = moves.findIndex(({ node }) => node.name === drain.node.name)
  const ahead = moves
    .filter(({ work }, index) => index < turn || work.startedAt !== undefined)
    .filter((move) => !hasLostTurn(move, reconcile))
  const situation = { ...drain, tally, own, ahead }
  const { staying, leaving } = countOthers(situation, reconcile)

  const broken = firstBrokenInOrder(tally)
  if (
    broken !== undefined &&
    own.some(({ metadata }) => ordinalOf(metadata?.name) > ordinalOf(broken.name))
  )
    return { is: staysBroken(broken, tally, reconcile) ? 'Stay' : 'AwaitReplacement' }

  const detached = own.filter((pod) => listedPod(pod, tally)?.isDetached === true)
  const available = Math.min(tally.desired, staying + own.length - detached.length)
  if (detached.length > 0 && available > 0) return paceOfReplaced(detached, situation, reconcile)

  const size = Math.max(tally.expected, Math.min(tally.desired, available + leaving))
  const room = available - Math.max(1, size - allowanceOf(size, situation))
  const { replacements } = tally
  if (room > 0 && replacements.is !== 'Failing') return { is: 'Evict', pods: own.slice(0, room) }

  if (replacements.is === 'NotNeeded')
    return leaving > 0 ? { is: 'AwaitTurn' } : paceOfLastPod(situation, reconcile)
  if (lacksPodOfFailedNode(tally.id, reconcile)) return { is: 'AwaitReplacement' }
  if (replacements.is === 'Unplaced' && replacements.cause === 'Uncreated') return { is: 'Stay' }
  if (replacements.is === 'Unplaced')
    return ahead.some((move) => mayBringPodsBack(move, reconcile))
      ? { is: 'AwaitTurn' }
      : { is: 'Interrupt', pods: own, why: replacements.why }
  const why = volumeInUse(situation, replacements.pods)
  return why !== undefined && hasWaitedInDoubt(`${drain.node.uid} ${tally.id}`, reconcile)
    ? { is: 'Interrupt', pods: own, why }
    : { is: 'AwaitReplacement' }
}

/** The pod did not work before the drain either, and is not merely starting. */
function staysBroken(pod: WorkloadPod, { id, replacements }: Tally, reconcile: Reconcile): boolean {
  if (replacements.is !== 'NotNeeded' || pod.condition.is === 'Terminating') return false
  if (pod.condition.is === 'Failing' || pod.condition.is === 'Unschedulable') return true
  return stampNow(reconcile) - pod.createdAt > startLimitMs(id, reconcile)
}

export const listedPod = (pod: DrainPod, { pods }: Tally): WorkloadPod | undefined =>
  pods.find(({ uid }) => uid === uidOfPod(pod))

const hasWaitedInDoubt = (subject: string, { timers }: Reconcile): boolean =>
  timers.keepAndCheckElapsed('mayNeedUncordon', subject, DOUBT_MS)

/** How many pods may be away at once. A budget has its own limit, which the Eviction API enforces. */
function allowanceOf(size: number, { own, budgets = [], bypassesBudgets }: Situation): number {
  const hasBudget = !bypassesBudgets && own.every((pod) => budgetsFor(pod, budgets).length > 0)
  return hasBudget ? size : Math.max(1, Math.floor(size / 4))
}

/** Counts the Ready pods apart from those that this drain is deciding about. */
function countOthers(
  { tally, own, ahead }: Situation,
  reconcile: Reconcile,
): Record<'staying' | 'leaving', number> {
  const { timers, cluster } = reconcile
  const ownUIDs = new Set(own.map(uidOfPod))
  const grants = grantsOf(tally.id, reconcile)
  if (tally.unlisted !== undefined) {
    // The status does not change at all while the controller manager restarts.
    const changedAt = timers.keepAndGetStart(
      'workloadStatus',
      `${tally.id} ${tally.unlisted.resourceVersion}`,
    ).mono
    const shownUntil = Math.min(changedAt, tally.at - STATUS_LAG_MS)
    const recent = [...grants].filter(([uid, at]) => !ownUIDs.has(uid) && at >= shownUntil)
    return { staying: tally.ready - own.length - recent.length, leaving: recent.length }
  }
  const goesFirst = (name: string): boolean =>
    ahead.some(({ node, work }) => node.name === name && work.startedAt === undefined) ||
    timers.peek('recordingMoves', name) !== undefined
  const isLeaving = ({ uid, node }: WorkloadPod): boolean =>
    grants.has(uid) || cluster.observed.evictions.get(uid)?.sent === true || goesFirst(node)
  const others = tally.steady.filter(({ uid }) => !ownUIDs.has(uid))
  const leaving = others.filter(isLeaving).length
  return { staying: others.length - leaving, leaving }
}

/** Retiring a pod would also take it out of its budget, so one with a budget is only evicted. */
function paceOfReplaced(
  pods: readonly DrainPod[],
  { tally, budgets }: Situation,
  reconcile: Reconcile,
): NextMove {
  const hasNoBudget =
    budgets !== undefined && pods.every((pod) => budgetsFor(pod, budgets).length === 0)
  if (!stopsAbruptly(tally) || !hasNoBudget) return { is: 'Evict', pods }
  const serving = pods
    .flatMap((pod) => listedPod(pod, tally) ?? [])
    .find((pod) => !isOutOfTraffic(pod, reconcile) && refusalToDetach(pod, reconcile) === undefined)
  return serving === undefined ? { is: 'Evict', pods } : { is: 'Retire', pod: serving }
}

function paceOfLastPod({ node, tally, own, budgets }: Situation, reconcile: Reconcile): NextMove {
  const [pod = {}] = own
  const listed = listedPod(pod, tally)
  const obstacle = obstacleToReplacing(pod, tally.surgeObstacle, budgets ?? [])
  const needsBudgets = obstacle === undefined && budgets === undefined
  if (
    needsBudgets &&
    !reconcile.timers.keepAndCheckElapsed('budgetsUnreadable', node.uid, UNREADABLE_MS)
  )
    return { is: 'AwaitReplacement' }
  const why =
    obstacle ??
    (budgets === undefined ? 'the PodDisruptionBudgets cannot be read' : undefined) ??
    (listed === undefined ? undefined : refusalToDetach(listed, reconcile))
  if (why === undefined)
    return listed === undefined ? { is: 'AwaitReplacement' } : { is: 'Detach', pod: listed }
  // The workload may be in the middle of an update of its own.
  const isComing = (other: WorkloadPod): boolean =>
    other.node !== node.name &&
    ['Creating', 'Starting', 'Ready'].includes(other.condition.is) &&
    stampNow(reconcile) - other.createdAt < DOUBT_MS
  if (tally.pods.some(isComing) && !hasWaitedInDoubt(`${node.uid} ${tally.id}`, reconcile))
    return { is: 'AwaitReplacement' }
  return { is: 'Interrupt', pods: [pod], why }
}

/** The unplaced pods may be waiting for that node. */
const mayBringPodsBack = ({ node, work }: Move, reconcile: Reconcile): boolean =>
  work.provenAt === undefined || !hasWaitedInDoubt(`${node.uid} back`, reconcile)

/**
 * Its Plan is paused, or a budget blocks its drain. That budget may need room on a node that is
 * waiting for its turn.
 */
function hasLostTurn({ node, work }: Move, { timers, now }: Reconcile): boolean {
  const isDraining = timers.keepOwnerAndPeek('draining', claimOf(node, work)) !== undefined
  if (!isDraining && work.startedAt === undefined)
    return timers.keepAndCheckElapsed('turnUnused', node.uid, BLOCKED_MS)
  const blockedSince = timers.peek('evictionsBlocked', node.uid)
  return blockedSince !== undefined && now.mono - blockedSince.mono >= BLOCKED_MS
}

/** Such a replacement is already bound to another node, so not even the uncordon would start it. */
function volumeInUse(
  { remaining }: Situation,
  replacements: readonly WorkloadPod[],
): string | undefined {
  const inUse = new Set(remaining.flatMap(volumeClaimsOf))
  const waiting = replacements.find(
    ({ condition, claims }) =>
      condition.is === 'Creating' && claims.some((name) => inUse.has(name)),
  )
  return waiting && `pod ${waiting.name} needs a volume that is in use on the node`
}
