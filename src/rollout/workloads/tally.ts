/** Counts the Ready pods of a workload, and finds out what has become of the missing ones. */
import { WORKLOADS_FAILING_MS } from '../../api/policy/workloads.ts'
import { ascending } from '../../base/order.ts'
import { plural } from '../../base/text.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { stampNow } from '../reconcile/stamps.ts'
import type { TimerKind } from '../reconcile/timers.ts'
import type { PresentWorkload, WorkloadID, WorkloadPod } from '../reconcile/workload.ts'
import { failingBetweenCrashes } from './crashes.ts'
import { workloadText } from './identity.ts'
import {
  CLOCK_MARGIN_MS,
  crashesOnTarget,
  isOnProbation,
  movesOf,
  readyBefore,
  STEADY_MS,
} from './moves.ts'

/** For a workload on probation. One that recovers does so before it stalls the Plan. */
const PROBATION_MS = WORKLOADS_FAILING_MS / 2

/** The scheduler tries again within its longest back-off once there is room. */
const UNSCHEDULABLE_MS = 10_000

/** Longer than a restart of the controller manager, and than its back-off after a full quota. */
const UNCREATED_MS = 120_000

export interface WorkloadRead extends PresentWorkload {
  readonly id: WorkloadID
  /** Monotonic time at which the read began. */
  readonly at: number
}

export interface Tally extends WorkloadRead {
  /** How many pods were Ready before the drains, unless fewer are desired now. */
  readonly expected: number
  /** Ready, and not detached. */
  readonly serving: readonly WorkloadPod[]
  /** Those of `serving` that have been Ready for a moment. */
  readonly steady: readonly WorkloadPod[]
  /** The number of `steady` pods, with those that are not listed. */
  readonly ready: number
  readonly replacements: Replacements
}

export type Replacements =
  | { readonly is: 'NotNeeded' }
  | { readonly is: 'Starting' | 'Failing'; readonly pods: readonly WorkloadPod[] }
  | UnplacedReplacements

interface UnplacedReplacements {
  readonly is: 'Unplaced'
  readonly cause: 'Unschedulable' | 'Uncreated'
  readonly why: string
}

/** From the last read, whatever its age. Undefined unless that has found the workload. */
export const tallyOf = (id: WorkloadID, reconcile: Reconcile): Tally | undefined =>
  reconcile.once(`tally ${id}`, () => {
    const answer = reconcile.answer('workload', id)
    if (answer?.is !== 'Ok' || answer.value.is !== 'Present') return undefined
    const { pods: listed } = answer.value
    const pods = crashesOnTarget(id, reconcile) ? listed.map(failingBetweenCrashes) : listed
    const read = { ...answer.value, pods, id, at: answer.at }
    const serving = read.pods.filter((pod) => !pod.isDetached && isPodServing(pod, reconcile))
    const steady = serving.filter((pod) => isSteady(pod, read, reconcile))
    const ready = steady.length + (read.unlisted?.ready ?? 0)
    const expected = Math.min(read.desired, readyBefore(id, reconcile))
    const counts = { ...read, expected, serving, steady, ready }
    return { ...counts, replacements: replacementsOf(counts, reconcile) }
  })

export const isPodServing = ({ condition, node }: WorkloadPod, reconcile: Reconcile): boolean =>
  condition.is === 'Ready' && reconcile.nodeNamed(node)?.ready === 'True'

function isSteady(
  { uid, condition }: WorkloadPod,
  read: WorkloadRead,
  reconcile: Reconcile,
): boolean {
  if (condition.is !== 'Ready') return false
  const shortestMs = isOnProbation(read.id, reconcile) ? PROBATION_MS : STEADY_MS
  const settleMs = Math.max(shortestMs, read.minReadyMs)
  const readAt = stampNow(reconcile) - (reconcile.now.mono - read.at)
  if (readAt - condition.since > settleMs + CLOCK_MARGIN_MS) return true
  return seenForMs('podReady', `${uid} ${condition.since}`, read, reconcile) >= settleMs
}

/** Only the time up to the last read is evidence. */
const seenForMs = (
  kind: TimerKind,
  subject: string,
  { at }: WorkloadRead,
  { timers }: Reconcile,
): number => at - timers.keepAndGetStart(kind, subject).mono

type Counts = Omit<Tally, 'replacements'>

function replacementsOf(counts: Counts, reconcile: Reconcile): Replacements {
  if (counts.ready >= counts.expected) return { is: 'NotNeeded' }
  const unready = counts.pods.filter((pod) => isReplica(pod) && !counts.steady.includes(pod))
  const since = replacedSince(counts.id, reconcile)
  const created = unready.filter(({ createdAt }) => createdAt >= since)

  const unplaced = findUnplaced(counts, created, reconcile)
  if (unplaced !== undefined) return unplaced
  if (created.some(isFailing)) return { is: 'Failing', pods: created.filter(isFailing) }
  return { is: 'Starting', pods: created.length > 0 ? created : unready }
}

/** The workload's controller counts the pod. */
const isReplica = ({ isDetached, condition }: WorkloadPod): boolean =>
  !isDetached && condition.is !== 'Terminating'

const isFailing = ({ condition }: WorkloadPod): boolean => condition.is === 'Failing'

const isUnschedulable = ({ condition }: WorkloadPod): boolean => condition.is === 'Unschedulable'

/** Pods that were created since this time count as replacements. */
function replacedSince(id: WorkloadID, reconcile: Reconcile): number {
  if (crashesOnTarget(id, reconcile)) return 0
  // Creation times are rounded down, and the stamp is only close to the API server's clock.
  return (movesOf(id, reconcile)[0]?.at ?? 0) - CLOCK_MARGIN_MS
}

/** Returns undefined while a missing pod may still find a place. */
function findUnplaced(
  counts: Counts,
  created: readonly WorkloadPod[],
  reconcile: Reconcile,
): UnplacedReplacements | undefined {
  const isStarting = created.some((pod) => !isFailing(pod) && !isUnschedulable(pod))
  const isSettling = counts.serving.length > counts.steady.length
  if (isStarting || isSettling || isMakingRoom(counts, reconcile)) return undefined

  const unschedulable = created.filter(isUnschedulable)
  // A StatefulSet creates no pod while an earlier one fails.
  const uncreated = created.some(isFailing) ? 0 : countUncreated(counts)
  if (unschedulable.length + uncreated < counts.expected - counts.ready) return undefined

  const [first] = unschedulable
  const neededMs = first === undefined ? uncreatedMs(counts) : UNSCHEDULABLE_MS
  const seenMs = seenForMs('unplaced', `${counts.id} ${neededMs}`, counts, reconcile)
  if (Math.max(0, seenMs) < neededMs) return undefined
  if (first !== undefined) return { is: 'Unplaced', cause: 'Unschedulable', why: podText(first) }
  const refusal = counts.replicaFailure === undefined ? '' : ` (${counts.replicaFailure})`
  return { is: 'Unplaced', cause: 'Uncreated', why: `no new pod is created${refusal}` }
}

/** After an eviction, a refusal may date from when the old pod still used its quota. */
const uncreatedMs = (counts: Counts): number =>
  counts.replicaFailure !== undefined && detachedPodOf(counts) !== undefined ? 0 : UNCREATED_MS

export const detachedPodOf = ({ pods }: PresentWorkload): WorkloadPod | undefined =>
  pods.find(({ isDetached, condition }) => isDetached && condition.is === 'Ready')

/** A pod that is terminating still uses its quota, and its place under an anti-affinity. */
function isMakingRoom({ id, pods }: Counts, reconcile: Reconcile): boolean {
  const moves = movesOf(id, reconcile)
  return pods.some(
    (pod) => pod.condition.is === 'Terminating' && moves.some(({ node }) => node.name === pod.node),
  )
}

function countUncreated({ desired, pods, unlisted }: Counts): number {
  const existing =
    pods.filter(isReplica).length + (unlisted?.ready ?? 0) + (unlisted?.starting ?? 0)
  return Math.max(0, desired - existing)
}

function podText({ name, node, condition }: WorkloadPod): string {
  if (condition.is === 'Unschedulable') return `pod ${name} cannot be scheduled (${condition.why})`
  if (node === '') return `pod ${name} is not scheduled yet`
  if (condition.is === 'Failing') return `pod ${name} fails on node ${node} (${condition.why})`
  return `pod ${name} on node ${node} is not Ready yet`
}

/** Such as `Deployment default/shop has 1 of 2 pods Ready: pod shop-x fails on node a (…)`. */
export function shortageText(tally: Tally, expected: number = tally.expected): string {
  const { id, ready, replacements, pods } = tally
  const broken = firstBrokenInOrder(tally)
  if (broken !== undefined && replacements.is === 'NotNeeded')
    return `${workloadText(id)} would not recreate an evicted pod while ${podText(broken)}`
  if (ready >= expected) return `moving a pod of ${workloadText(id)}`
  const state = pods.some(({ isDetached }) => isDetached)
    ? `${workloadText(id)} has no Ready replacement for its old pod`
    : `${workloadText(id)} has ${ready} of ${plural(expected, 'pod')} Ready`
  if (replacements.is === 'NotNeeded') return state
  if (replacements.is === 'Unplaced') return `${state}: ${replacements.why}`
  const [pod] = replacements.pods
  return pod === undefined ? state : `${state}: ${podText(pod)}`
}

export const ordinalOf = (name = ''): number => Number(name.slice(name.lastIndexOf('-') + 1))

/**
 * No later pod of the StatefulSet is created until this one is Ready (processReplica in
 * pkg/controller/statefulset). One that a drain has left unschedulable returns with its node.
 */
export function firstBrokenInOrder({
  isOrdered,
  pods,
  replacements,
}: Tally): WorkloadPod | undefined {
  if (!isOrdered) return undefined
  return pods
    .filter(({ condition }) => condition.is !== 'Ready')
    .filter(({ condition }) => condition.is !== 'Unschedulable' || replacements.is === 'NotNeeded')
    .toSorted(ascending(({ name }) => ordinalOf(name)))[0]
}
