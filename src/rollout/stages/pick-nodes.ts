/**
 * Pending: selects the nodes to claim next. A candidate must pass the guards and then the claim
 * checks. All selected nodes are claimed in one status write.
 */
import { type Blocker, blocker, hasCause } from '../../api/reasons/reasons.ts'
import { NODE_GUARDS } from '../guards/all-guards.ts'
import { failureLimitBlockers, requireFailuresWithinLimits } from '../guards/drain-timeouts.ts'
import { isNodeRetryRequested } from '../guards/failures.ts'
import { nodeStartBlockers } from '../guards/gates.ts'
import { checkNode } from '../guards/guard.ts'
import { acquireKuredLock } from '../guards/kured.ts'
import { queueOf } from '../guards/queue.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { claimKey, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { isLeftCordoned } from '../workloads/moves.ts'
import { MAX_AHEAD, willBePreparedAhead } from './ahead/next-nodes.ts'
import { findAheadPod } from './ahead/pod.ts'
import { aheadResultOf } from './ahead/result.ts'
import { skipAlreadyDone } from './already-done.ts'
import { precheckDrain } from './drain/precheck.ts'
import { requireRoomForPods } from './drain/room.ts'
import {
  findPullPod,
  isPodAccepted,
  keepPull,
  type Pulls,
  requireImageOnNode,
} from './image-pull.ts'
import { releaseImageBlockers } from './release-images.ts'
import { beginCandidateReport } from './report-candidates.ts'
import type { Admission, Slots } from './stage.ts'

/**
 * Each further group of this many passed-over nodes has its pods read less often: 5,000 of them
 * cost about six lists a second.
 */
const PASSED_OVER_GROUP = 20

/**
 * Nodes are claimed in order, so the queue waits up to this long for a node that is pulling the
 * image or whose pods are being read.
 */
const AWAITED_MS = 120_000

/** The capacity that is left for the candidates of a Plan in this reconcile. */
interface Selection {
  readonly rollout: Rollout
  /** Candidates that already occupy a slot. */
  readonly again: ReadonlySet<NodeView>
  /**
   * Free slots for those candidates, and for all others. Under a policy, both share the same slots.
   */
  readonly free: { again: number; others: number }
  readonly pulls: Pulls
  passedOver: number
  /** Name of a node that is ahead in the queue and almost ready to be claimed. */
  awaited: string | undefined
  /** Number of nodes whose pods were requested while waiting for that node. */
  readAhead: number
  /** Number of nodes that are about to be claimed. No node behind them can be claimed first. */
  imminent: number
}

/**
 * Returns what blocks the node, or undefined when nothing does. An empty list means that the
 * blocker is reported on the Plan.
 */
type ClaimCheck = (
  node: NodeView,
  selection: Selection,
  reconcile: Reconcile,
) => readonly Blocker[] | undefined

const requireGuardsPassed: ClaimCheck = (node, { rollout }, reconcile) => {
  const found =
    checkNode(NODE_GUARDS, rollout, node, reconcile) ??
    requireFailuresWithinLimits(rollout, node, reconcile)
  if (hasCause(found?.reason, 'DisruptionLimit')) {
    // This blocker ends soon, so the node keeps its pull pod.
    keepPull(rollout, node, reconcile)
    // Keep its `awaited` timer, so that other nodes do not wait for this one all over again.
    reconcile.timers.keepOwner(claimKey(rollout, node))
  }
  return found && [found]
}

const requireReleaseImages: ClaimCheck = (node, { rollout }, reconcile) =>
  releaseImageBlockers(rollout, node, reconcile)

const requireImagePulled: ClaimCheck = (node, selection, reconcile) => {
  const { rollout, pulls } = selection
  // A restart needs only Drover's image, which its check Job pulls before the cordon.
  if (!rollout.operation.changesSoftware || isPulledByAheadPod(node, selection, reconcile)) {
    pulls.left--
    return undefined
  }
  const found =
    awaitAheadPull(node, selection, reconcile) ??
    requireImageOnNode(rollout, node, pulls, reconcile)
  if (found?.reason === 'Pulling') awaitNode('awaited', node, selection, reconcile)
  return found && [found]
}

/** A node that cannot be claimed yet gets no second pod only to pull the same image. */
function isPulledByAheadPod(node: NodeView, selection: Selection, reconcile: Reconcile): boolean {
  const { rollout } = selection
  if (findAheadPod(rollout, node, reconcile)?.pulled === true) return true
  const isNext = freeSlotsFor(node, selection) > selection.imminent
  if (isNext || findPullPod(rollout, node, reconcile) !== undefined) return false
  return willBePreparedAhead(rollout, node, reconcile)
}

/** If that pod fails or takes too long, a pull pod takes over and reports the cause. */
function awaitAheadPull(
  node: NodeView,
  { rollout, pulls }: Selection,
  reconcile: Reconcile,
): Blocker | undefined {
  if (findPullPod(rollout, node, reconcile) !== undefined) return undefined
  const ahead = aheadResultOf(rollout, node, reconcile)
  if (ahead.is !== 'Running') return undefined
  pulls.left--
  return blocker('Pulling', `waiting for pod ${ahead.pod.name} to pull the upgrade image`)
}

const requireNoNodeAhead: ClaimCheck = (node, selection, reconcile) => {
  const { rollout, awaited, free } = selection
  if (awaited === undefined) return undefined
  selection.imminent++
  // Read its pods in the meantime, for as many nodes as can be claimed at once.
  if (selection.readAhead++ < free.others) precheckDrain(rollout, node, reconcile)
  return [
    blocker(
      'Pulling',
      `waiting for node ${awaited}, which is next in the queue ` +
        'and is being prepared for its upgrade',
    ),
  ]
}

/** The wait for the pods has its own timer, because the pull may have been long before. */
function awaitNode(
  timer: 'awaited' | 'podsAwaited',
  node: NodeView,
  selection: Selection,
  reconcile: Reconcile,
): void {
  if (reconcile.timers.keepAndCheckElapsed(timer, claimKey(selection.rollout, node), AWAITED_MS))
    return
  selection.awaited ??= node.name
  selection.imminent++
}

/** A restart has only supervised pods, which get their dry run after the claim. */
const requirePodAccepted: ClaimCheck = (node, selection, reconcile) => {
  const { rollout } = selection
  if (!rollout.operation.changesSoftware || isPodAccepted(rollout, node, reconcile))
    return undefined
  selection.imminent++
  return []
}

const freeSlotsFor = (node: NodeView, { again, free }: Selection): number =>
  again.has(node) ? free.again : free.others

const requireFreeSlot: ClaimCheck = (node, selection) => {
  if (freeSlotsFor(node, selection) > 0) return undefined
  const limit = selection.rollout.plan.spec.concurrency ?? 0
  return [
    blocker('ConcurrencyReached', `the Plan's concurrency limit of ${limit} has been reached`),
  ]
}

const requireDestination: ClaimCheck = (node, { rollout }, reconcile) => {
  const found = requireRoomForPods(rollout, node, reconcile)
  return found && [found]
}

const requireNodeStartGates: ClaimCheck = (node, selection, reconcile) => {
  const gated = nodeStartBlockers(selection.rollout, node, reconcile)
  if (gated.length === 0) return undefined
  if (gated.every(({ blockedBy }) => blockedBy === `Node//${node.name}`))
    passOver(node, selection, reconcile)
  return gated
}

/** The node is blocked by its own pods, so another node may pull the image in its place. */
function passOver(node: NodeView, { rollout, pulls }: Selection, { timers }: Reconcile): void {
  if (timers.keepAndCheckNew('passedOver', `${rollout.key} ${node.uid}`)) pulls.left++
}

/** Checked before the claim, so that a node that cannot be drained occupies no slot. */
const requireDrainable: ClaimCheck = (node, selection, reconcile) => {
  const precheck = precheckDrain(selection.rollout, node, reconcile)
  if (precheck.is === 'Possible') return undefined
  if (precheck.is === 'Unknown') awaitNode('podsAwaited', node, selection, reconcile)
  if (precheck.is === 'Blocked') passOver(node, selection, reconcile)
  return [precheck.blocker]
}

/**
 * Reads the node's pods even if something else blocks it. Otherwise the pods of all passed-over
 * nodes would be read at once when that blocker ends.
 */
const requireNoLongerBlocked: ClaimCheck = (node, selection, reconcile) => {
  const precheck = precheckDrain(
    selection.rollout,
    node,
    reconcile,
    Math.ceil(++selection.passedOver / PASSED_OVER_GROUP),
  )
  return (
    requireGuardsPassed(node, selection, reconcile) ??
    (precheck.is === 'Possible' ? undefined : [precheck.blocker])
  )
}

const requireKuredLockAcquired: ClaimCheck = (_node, { rollout }, reconcile) => {
  const found = acquireKuredLock(rollout, reconcile)
  return found && [found]
}

/**
 * The image is pulled ahead for nodes that will be claimed soon, but not for those that a guard
 * blocks. After that, the cheapest check comes first.
 */
const CLAIM_CHECKS: readonly ClaimCheck[] = [
  requireGuardsPassed,
  requireReleaseImages,
  requireImagePulled,
  requirePodAccepted,
  requireFreeSlot,
  requireDestination,
  requireNoNodeAhead,
  requireNodeStartGates,
  requireDrainable,
  requireKuredLockAcquired,
]

/**
 * A node that was passed over gets no pull pod, and does not count as pulling ahead, until it
 * passes the first three checks.
 */
const AFTER_PASSING_OVER: readonly ClaimCheck[] = [
  requireNoLongerBlocked,
  requireFreeSlot,
  requireNodeStartGates,
  ...CLAIM_CHECKS,
]

export function admit(
  rollout: Rollout,
  slots: Slots,
  planBlockers: readonly Blocker[],
  reconcile: Reconcile,
): Admission {
  const open = queueOf(rollout, slots, reconcile)
  if (rollout.hash === '') return { claims: [], line: open }
  if (planBlockers.length === 0) return claimAmong(open, rollout, slots, reconcile)
  // What has not settled may be waiting for the uncordon of the very node that is to be retried.
  const isOnlySettling = planBlockers.every(({ reason }) => reason === 'ClusterSettling')
  const retried = isOnlySettling ? open.filter((node) => isRetriedWhileCordoned(rollout, node)) : []
  const { claims } = claimAmong(retried, rollout, slots, reconcile)
  return { claims, line: open.filter((node) => !claims.includes(node)) }
}

function isRetriedWhileCordoned(rollout: Rollout, node: NodeView): boolean {
  const failure = recordOf(node).past?.[rollout.key]
  return (
    failure?.hash === rollout.hash &&
    isLeftCordoned(node) &&
    isNodeRetryRequested(rollout, node, failure)
  )
}

function claimAmong(
  open: readonly NodeView[],
  rollout: Rollout,
  slots: Slots,
  reconcile: Reconcile,
): Admission {
  const waiting = skipAlreadyDone(rollout, open, reconcile)
  if (waiting.length === 0) return { claims: [], line: [] }
  for (const found of failureLimitBlockers(rollout, reconcile))
    if (found !== undefined) reconcile.blockPlan(rollout.key, found)
  const report = reconcile.report(rollout.key)
  const reportedBefore = report.blockers.length
  const selection = beginSelection(rollout, slots, reconcile)
  const claims: NodeView[] = []
  const candidates = beginCandidateReport(rollout, selection.again, reconcile)
  for (const node of waiting) {
    if (selection.pulls.left <= 0) break
    const blockers = firstBlockers(node, selection, reconcile)
    candidates.add({
      node,
      blockers: blockers ?? [],
      planBlockers: blockers?.length === 0 ? report.blockers.slice(reportedBefore) : [],
      isAwaited: selection.awaited === node.name,
    })
    if (blockers === undefined) {
      claims.push(node)
      occupySlot(node, selection, reconcile)
    }
  }
  candidates.finish()
  return { claims, line: waiting.filter((node) => !claims.includes(node)) }
}

function beginSelection(rollout: Rollout, slots: Slots, reconcile: Reconcile): Selection {
  const limit = rollout.plan.spec.concurrency ?? 0
  const again = new Set([...slots.again, ...slots.retry])
  const free = limit - (reconcile.slots(rollout.key).size - again.size)
  // Without a policy, a failed node's slot is unavailable to others, as in SUC. With a policy,
  // maxFailures decides when to stop.
  const shared = free + slots.failed.length
  const room =
    rollout.rules.policy === undefined
      ? { again: free, others: free - again.size }
      : { again: shared, others: shared }
  const ahead = Math.min(MAX_AHEAD, limit)
  const left = Math.max(0, room.others) + ahead + again.size
  const pulls = { left, ahead, slow: 0, failed: 0 }
  return {
    rollout,
    again,
    free: room,
    pulls,
    passedOver: 0,
    awaited: undefined,
    readAhead: 0,
    imminent: 0,
  }
}

function firstBlockers(
  node: NodeView,
  selection: Selection,
  reconcile: Reconcile,
): readonly Blocker[] | undefined {
  const wasPassedOver =
    reconcile.timers.mention(node.uid) &&
    reconcile.timers.keepOwnerAndPeek('passedOver', `${selection.rollout.key} ${node.uid}`) !==
      undefined
  for (const check of wasPassedOver ? AFTER_PASSING_OVER : CLAIM_CHECKS) {
    const blockers = check(node, selection, reconcile)
    if (blockers !== undefined) return blockers
  }
  return undefined
}

function occupySlot(
  node: NodeView,
  { rollout, again, free }: Selection,
  reconcile: Reconcile,
): void {
  const shared = rollout.rules.policy !== undefined
  if (shared || again.has(node)) free.again--
  if (shared || !again.has(node)) free.others--
  reconcile.claim(rollout.key, node)
}
