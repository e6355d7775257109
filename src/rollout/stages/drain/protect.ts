/** Under `workloads: Protect`, chooses which of the pods that are due for eviction may go now. */
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import type { Work } from '../../../api/state/record.ts'
import { groupedBy } from '../../../base/cached.ts'
import { podReady } from '../../../kube/objects/pod-disruption-budget.ts'
import { warnings } from '../../reconcile/events.ts'
import { recordOf } from '../../reconcile/node.ts'
import type { DrainPod } from '../../reconcile/questions.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import type { WorkloadID } from '../../reconcile/workload.ts'
import { isWorkingPod } from '../../workloads/crashes.ts'
import { detachPods, retirePod } from '../../workloads/detach.ts'
import { grantEviction, MAX_WORKLOAD_AGE_MS } from '../../workloads/grants.ts'
import {
  podOwnerID,
  volumeClaimsOf,
  workloadOfPod,
  workloadText,
} from '../../workloads/identity.ts'
import { readyBefore, recordMoves, workloadPollMs } from '../../workloads/moves.ts'
import {
  listedPod,
  type NextMove,
  type PacedDrain,
  paceOf,
  uidOfPod,
} from '../../workloads/pace.ts'
import { keepDetached } from '../../workloads/reattach.ts'
import { isAcceptedWorkload, replacementBlocker } from '../../workloads/stalls.ts'
import { isPodServing, type Tally, tallyOf } from '../../workloads/tally.ts'
import { controllerOf } from './filters.ts'
import { type EndedWait, endedWaits, type ReplacementWait } from './waits.ts'

/** The node record has a bounded size. */
const MAX_UNPROTECTED = 100

export interface ProtectedDrain extends PacedDrain {
  readonly rollout: Rollout
  readonly work: Work
  /** Monotonic time of the cordon. */
  readonly since: number
}

export interface Protection {
  /** The pods that have to stay for now. */
  readonly held: ReadonlySet<DrainPod>
  /** The pods that are evicted although no other has taken their place, with the reason. */
  readonly unreplaced: ReadonlyMap<DrainPod, string>
  readonly blockers: readonly Blocker[]
  /** Empty until the drain has stopped waiting for all of its replacements. */
  readonly ended: readonly EndedWait[]
}

/** The Ready pods of one workload on the node. */
interface Group {
  readonly tally: Tally
  readonly pods: readonly DrainPod[]
}

interface PacedGroup extends Group {
  readonly pace: NextMove
}

/** A group whose `pace.pods` are evicted now. */
interface LeavingGroup extends Group {
  readonly pace: Extract<NextMove, { is: 'Evict' | 'Interrupt' }>
}

export function protectWorkloads(
  drain: ProtectedDrain,
  due: readonly DrainPod[],
  reconcile: Reconcile,
): Protection {
  const { rollout, work } = drain
  if (rollout.rules.workloads !== 'Protect')
    return { held: new Set(), unreplaced: new Map(), blockers: [], ended: [] }

  const { groups, unread } = readGroups(drain, due, reconcile)
  const awaitReads = unread.map(({ id }) => replacementBlocker(id, reconcile))
  const unrecorded = groups.filter(
    ({ tally }) => work.moved?.ready[tally.id] === undefined || hasGrown(tally),
  )
  const needsRecord = work.moved === undefined && unprotectedOwners(drain, reconcile).length > 0
  if (unrecorded.length > 0 || needsRecord) {
    // One write for all workloads of the node.
    if (unread.length === 0) recordBaselines(drain, unrecorded, reconcile)
    const ended = endedWaits(drain, unread, reconcile)
    return { held: new Set(due), unreplaced: new Map(), blockers: awaitReads, ended }
  }

  const paced = groups
    .filter(({ tally }) => tally.expected > 0)
    .map((group) => ({ ...group, pace: paceOf(drain, group.tally, group.pods, reconcile) }))
  // With many workloads, their reads are never all recent at once. Each moves when its own is.
  const current = paced.filter(({ tally }) => reconcile.now.mono - tally.at <= MAX_WORKLOAD_AGE_MS)
  advanceReplacements(drain, current, reconcile)

  // What will be down goes last: it is down for less time, and the replacements may need it.
  const othersGoFirst = unread.length > 0 || paced.some(isStillMoving)
  const leaving = current
    .filter(isReadyToLeave)
    .filter((group) => !(othersGoFirst && willBeDown(group)))
  const granted = new Set(leaving.flatMap((group) => grantEvictions(drain, group, reconcile)))
  const needGrant = [
    ...paced.flatMap(({ pods }) => pods),
    ...unread.flatMap(({ pods }) => pods),
    ...due.filter((pod) => othersGoFirst && podReady(pod) && hasClaims(pod)),
  ]
  return {
    held: new Set(needGrant.filter((pod) => !granted.has(pod))),
    unreplaced: new Map(leaving.flatMap(unreplacedIn)),
    blockers: [...paced.flatMap((group) => blockerOf(group, reconcile) ?? []), ...awaitReads],
    ended: endedWaits(drain, [...paced.flatMap(waitOf), ...unread], reconcile),
  }
}

/** Call it in every reconcile in which the drain continues, or its detached pods return. */
export function awaitDetachedPods(
  { rollout, node }: Pick<ProtectedDrain, 'rollout' | 'node'>,
  reconcile: Reconcile,
): void {
  if (rollout.rules.workloads !== 'Protect') return
  for (const id of recordOf(node).detached ?? [])
    if (!isAcceptedWorkload(id, rollout, reconcile)) keepDetached(id, reconcile)
}

function recordBaselines(
  drain: ProtectedDrain,
  groups: readonly Group[],
  reconcile: Reconcile,
): void {
  const counts = groups.map(({ tally }) => [tally.id, baselineOf(tally, reconcile)] as const)
  recordMoves(drain, Object.fromEntries(counts), reconcile, unprotectedOwners(drain, reconcile))
}

/** Nothing depends on the pod of a Job. */
function unprotectedOwners({ remaining, rollout }: ProtectedDrain, reconcile: Reconcile): string[] {
  const unprotected = remaining.filter((pod) => {
    const id = workloadOfPod(pod)
    if (id !== undefined) return isAcceptedWorkload(id, rollout, reconcile)
    return controllerOf(pod)?.kind !== 'Job'
  })
  return [...new Set(unprotected.map(podOwnerID))].slice(0, MAX_UNPROTECTED)
}

/** Takes the next step for each pod that is replaced before it is removed. */
function advanceReplacements(
  { node }: ProtectedDrain,
  groups: readonly PacedGroup[],
  reconcile: Reconcile,
): void {
  const wanted = groups.flatMap(({ tally, pace }) =>
    pace.is === 'Detach' ? { tally, pod: pace.pod } : [],
  )
  detachPods(node, wanted, reconcile)
  for (const { tally, pace } of groups)
    if (pace.is === 'Retire') retirePod(tally, pace.pod, reconcile)
}

const isReadyToLeave = (group: PacedGroup): group is LeavingGroup =>
  group.pace.is === 'Evict' || group.pace.is === 'Interrupt'

const willBeDown = ({ pace, pods }: LeavingGroup): boolean =>
  pace.is === 'Interrupt' || pods.some(hasClaims)

/** Returns the pods that may go. */
function grantEvictions(
  drain: ProtectedDrain,
  { tally, pace, pods }: LeavingGroup,
  reconcile: Reconcile,
): readonly DrainPod[] {
  for (const pod of pace.pods) grantEviction(tally.id, uidOfPod(pod), reconcile)
  if (pace.is === 'Interrupt' && tally.ready <= pods.length) {
    const what = `loses its last Ready pod in this drain, because ${pace.why}`
    warnOnce(drain, 'WorkloadInterrupted', tally.id, what, reconcile)
  }
  return pace.pods
}

const unreplacedIn = ({ pace }: LeavingGroup): [pod: DrainPod, why: string][] =>
  pace.is === 'Interrupt' ? pace.pods.map((pod) => [pod, pace.why]) : []

const hasClaims = (pod: DrainPod): boolean => volumeClaimsOf(pod).length > 0

function isStillMoving({ pace, pods }: PacedGroup): boolean {
  if (pace.is === 'Evict') return pace.pods.length < pods.length && !pods.some(hasClaims)
  // A pod is retired only after its replacement is Ready.
  return pace.is !== 'Interrupt' && pace.is !== 'Retire'
}

function readGroups(
  drain: ProtectedDrain,
  due: readonly DrainPod[],
  reconcile: Reconcile,
): { groups: Group[]; unread: ReplacementWait[] } {
  const { now, cluster } = reconcile
  const groups: Group[] = []
  const unread: ReplacementWait[] = []
  const present = due.filter((pod) => cluster.observed.evictions.get(uidOfPod(pod))?.sent !== true)
  for (const [id, all] of groupedBy(present, workloadOfPod)) {
    if (id === undefined || isAcceptedWorkload(id, drain.rollout, reconcile)) continue
    const answer = reconcile.ask('workload', id, workloadPollMs(now.mono - drain.since), {})
    if (answer?.is !== 'Ok' || answer.at < drain.since) {
      unread.push({ id, pods: all, isFutile: false })
      continue
    }
    if (answer.value.is === 'Forbidden')
      warnOnce(
        drain,
        'WorkloadNotProtected',
        id,
        `is not protected: ${answer.value.why}`,
        reconcile,
      )
    const tally = tallyOf(id, reconcile)
    if (tally === undefined) continue
    const pods = all.filter((pod) => isReadyByEitherRead(pod, tally))
    if (pods.length > 0) groups.push({ tally, pods })
  }
  return { groups, unread }
}

function isReadyByEitherRead(pod: DrainPod, tally: Tally): boolean {
  const condition = listedPod(pod, tally)?.condition.is
  return condition === 'Ready' || (condition !== 'Terminating' && podReady(pod))
}

/** Pods that another drain has taken count, and those that were already broken do not. */
function baselineOf({ id, pods, unlisted }: Tally, reconcile: Reconcile): number {
  const working = pods.filter((pod) => isPodServing(pod, reconcile) && isWorkingPod(pod))
  return Math.max(readyBefore(id, reconcile), working.length + (unlisted?.ready ?? 0))
}

/** It was scaled up during the drain, whose next evictions rely on the added pods. */
const hasGrown = ({ steady, desired, expected }: Tally): boolean =>
  expected > 0 && Math.min(desired, steady.filter(isWorkingPod).length) > expected

/** A turn has no deadline of its own, because the drains that go first have theirs. */
function waitOf(group: PacedGroup): ReplacementWait[] {
  const { tally, pods, pace } = group
  if (isReadyToLeave(group) || pace.is === 'AwaitTurn') return []
  return [{ id: tally.id, pods, isFutile: pace.is === 'Stay' }]
}

function blockerOf({ tally: { id }, pace }: PacedGroup, reconcile: Reconcile): Blocker | undefined {
  if (pace.is === 'Evict' || pace.is === 'Interrupt') return undefined
  if (pace.is !== 'AwaitTurn') return replacementBlocker(id, reconcile)
  const message = `waiting for other pods of ${workloadText(id)} to move or return first`
  return blocker('Draining', message, { blockedBy: id })
}

function warnOnce(
  { rollout, node }: ProtectedDrain,
  reason: string,
  id: WorkloadID,
  what: string,
  reconcile: Reconcile,
): void {
  const subject = `${reason} ${node.name} ${id}`
  if (reconcile.timers.keepAndCheckNew('warned', subject))
    reconcile.step(subject, warnings(node, rollout, reason, `${workloadText(id)} ${what}`))
}
