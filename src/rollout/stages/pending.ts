/**
 * Pending: which nodes are taken next. A candidate passes the guards and then the claim checks, and
 * all are claimed in one write of the status.
 */
import { type Blocker, blocker } from '../../api/reasons.ts'
import { NODE_GUARDS } from '../guards/chain.ts'
import { notTooManyProblems, problemsOf } from '../guards/blocked.ts'
import { blockedOn } from '../guards/failures.ts'
import { checkNode } from '../guards/guard.ts'
import { takeKured } from '../guards/kured.ts'
import { nodeStartBlockers } from '../guards/policy-gates.ts'
import { lineOf } from '../guards/queue.ts'
import { claimKey } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { withoutDone } from './already-done.ts'
import { precheckDrain } from './drain/forecast.ts'
import { imagePulled, keepPull, podAccepted, type Pulls, pullPods } from './pulling.ts'
import type { Admission, Slots } from './stage.ts'

/**
 * Nodes whose image is pulled ahead of their turn, beyond the free slots: as many as may become
 * free at once, up to this.
 */
const MAX_AHEAD = 50

/**
 * Each further group of so many nodes that are passed over has its pods read less often: 5,000 of
 * them cost about six lists a second.
 */
const PASSED_OVER_GROUP = 20

/**
 * Candidates that are reported by name; the others are only counted. Those that could not be
 * drained come last, and others may wait for them, so as many of them are reported, too.
 */
const MAX_REPORTED = 50

/**
 * Nodes are taken in their order, so one whose image is on its way, or whose pods are being read,
 * is waited for. Not longer than this.
 */
const AWAITED_MS = 120_000

/** These end soon, so an image that was pulled ahead is kept. */
const SOON: ReadonlySet<string> = new Set(['ControlPlaneBusy', 'EtcdQuorum', 'BudgetReached'])

/** What a pass can still give to the candidates of a Plan. */
interface Turn {
  readonly rollout: Rollout
  /** Candidates that hold a slot already. */
  readonly again: ReadonlySet<NodeView>
  /** Free slots for them, and for all others. Under a policy they share. */
  readonly free: { again: number; others: number }
  readonly pulls: Pulls
  passedOver: number
  /** Name of a node that comes first and is about to be ready for its turn. */
  awaited: string | undefined
  /** Nodes whose pods were asked for while that one is waited for. */
  readAhead: number
}

/**
 * Returns what holds the node, or undefined when nothing does. An empty list: the reason is
 * reported on the Plan.
 */
type ClaimCheck = (
  node: NodeView,
  turn: Turn,
  reconcile: Reconcile,
) => readonly Blocker[] | undefined

const allowed: ClaimCheck = (node, { rollout }, reconcile) => {
  const found =
    checkNode(NODE_GUARDS, rollout, node, reconcile) ?? notTooManyProblems(rollout, node, reconcile)
  if (SOON.has(found?.reason ?? '')) {
    keepPull(rollout, node, reconcile)
    // The time for which others have waited for it goes on.
    reconcile.timers.peek('awaited', claimKey(rollout, node))
  }
  return found && [found]
}

const pulled: ClaimCheck = (node, turn, reconcile) => {
  const found = imagePulled(turn.rollout, node, turn.pulls, reconcile)
  if (found?.reason === 'Pulling') awaitNode(node, turn, reconcile)
  return found && [found]
}

const inOrder: ClaimCheck = (node, turn, reconcile) => {
  const { rollout, awaited, free } = turn
  if (awaited === undefined) return undefined
  // Its pods are read meanwhile, for as many nodes as can be taken at once.
  if (turn.readAhead++ < free.others) precheckDrain(rollout, node, reconcile)
  return [blocker('Pulling', `node ${awaited} is taken first, and is being made ready`)]
}

function awaitNode(node: NodeView, turn: Turn, reconcile: Reconcile): void {
  if (!reconcile.timers.elapsed('awaited', claimKey(turn.rollout, node), AWAITED_MS))
    turn.awaited ??= node.name
}

const accepted: ClaimCheck = (node, { rollout }, reconcile) =>
  podAccepted(rollout, node, reconcile) ? undefined : []

const slotFree: ClaimCheck = (node, { rollout, again, free }) =>
  (again.has(node) ? free.again : free.others) > 0
    ? undefined
    : [blocker('ConcurrencyReached', `all ${rollout.plan.spec.concurrency ?? 0} slots are taken`)]

const gatesMet: ClaimCheck = (node, turn, reconcile) => {
  const gated = nodeStartBlockers(turn.rollout, node, reconcile)
  if (gated.length === 0) return undefined
  if (gated.every(({ blockedBy }) => blockedBy === `Node//${node.name}`))
    passOver(node, turn, reconcile)
  return gated
}

/** The node's own pods hold it, so another one is looked at in its place. */
function passOver(node: NodeView, { rollout, pulls }: Turn, { timers }: Reconcile): void {
  if (timers.isNew('passedOver', `${rollout.key} ${node.uid}`)) pulls.left++
}

/** Asked before the claim, so that a node that cannot be drained takes no slot. */
const drainable: ClaimCheck = (node, turn, reconcile) => {
  const foreseen = precheckDrain(turn.rollout, node, reconcile)
  if (foreseen.drains === 'yes') return undefined
  if (foreseen.drains === 'unknown') awaitNode(node, turn, reconcile)
  if (foreseen.drains === 'no') passOver(node, turn, reconcile)
  return [foreseen.blocker]
}

/**
 * Its pods are read whatever else holds it, so that not all such nodes are read at once when that
 * ends.
 */
const stillHeld: ClaimCheck = (node, turn, reconcile) => {
  const foreseen = precheckDrain(
    turn.rollout,
    node,
    reconcile,
    Math.ceil(++turn.passedOver / PASSED_OVER_GROUP),
  )
  return (
    allowed(node, turn, reconcile) ?? (foreseen.drains === 'yes' ? undefined : [foreseen.blocker])
  )
}

const kuredLockTaken: ClaimCheck = (_node, { rollout }, reconcile) => {
  const found = takeKured(rollout, reconcile)
  return found && [found]
}

/**
 * The image is pulled ahead, for nodes whose turn comes soon: not for those that wait until others
 * are put right. After that the cheapest check comes first.
 */
const CLAIM_CHECKS: readonly ClaimCheck[] = [
  allowed,
  pulled,
  accepted,
  slotFree,
  inOrder,
  gatesMet,
  drainable,
  kuredLockTaken,
]

/**
 * A node that was passed over needs no pull pod, and no place among the nodes that pull ahead,
 * until it passes these.
 */
const AFTER_PASSING_OVER: readonly ClaimCheck[] = [stillHeld, slotFree, gatesMet, ...CLAIM_CHECKS]

export function admit(
  rollout: Rollout,
  slots: Slots,
  planBlockers: readonly Blocker[],
  reconcile: Reconcile,
): Admission {
  const open = lineOf(rollout, slots, reconcile)
  if (planBlockers.length > 0 || rollout.hash === '') return { claims: [], line: open }
  const waiting = withoutDone(rollout, open, reconcile)
  if (waiting.length === 0) return { claims: [], line: [] }
  const turn = beginTurn(rollout, slots, reconcile)
  const claims: NodeView[] = []
  const reported = { undrained: 0, others: 0 }
  let goesOn = false
  for (const node of waiting) {
    if (turn.pulls.left <= 0) break
    const blockers = firstBlockers(node, turn, reconcile)
    if (blockers === undefined) {
      claims.push(node)
      takeSlot(node, turn, reconcile)
    } else if (blockers.length > 0) {
      for (const { retryAt } of blockers) if (retryAt !== undefined) reconcile.wakeAtWall(retryAt)
      // A Plan counts as stalled when all nodes that are reported wait for a person.
      const ends = !goesOn && !blockers.some(({ endedBy }) => endedBy === 'person')
      const kind = blockedOn(rollout, node) === undefined ? 'others' : 'undrained'
      if (++reported[kind] <= MAX_REPORTED || ends)
        reconcile.node(rollout.key, node.name, 'Pending', ...blockers)
      if (ends) goesOn = true
    }
  }
  return { claims, line: waiting.filter((node) => !claims.includes(node)) }
}

function beginTurn(rollout: Rollout, slots: Slots, reconcile: Reconcile): Turn {
  const limit = rollout.plan.spec.concurrency ?? 0
  const again = new Set([...slots.again, ...slots.retry])
  const free = limit - (reconcile.slots(rollout.key).size - again.size)
  // Without a policy a failure keeps its slot from others, as with SUC. With one, maxFailures says
  // when to stop.
  const shared = free + slots.failed.length
  const room =
    rollout.rules.policy === undefined
      ? { again: free, others: free - again.size }
      : { again: shared, others: shared }
  for (const found of problemsOf(rollout, reconcile))
    if (found !== undefined) reconcile.blockPlan(rollout.key, found)
  const left = Math.max(0, room.others) + Math.min(MAX_AHEAD, limit) + again.size
  const pulls = { pods: pullPods(rollout, reconcile), left, slow: 0, broken: 0 }
  return { rollout, again, free: room, pulls, passedOver: 0, awaited: undefined, readAhead: 0 }
}

function firstBlockers(
  node: NodeView,
  turn: Turn,
  reconcile: Reconcile,
): readonly Blocker[] | undefined {
  const wasPassedOver =
    reconcile.timers.peek('passedOver', `${turn.rollout.key} ${node.uid}`) !== undefined
  for (const check of wasPassedOver ? AFTER_PASSING_OVER : CLAIM_CHECKS) {
    const blockers = check(node, turn, reconcile)
    if (blockers !== undefined) return blockers
  }
  return undefined
}

function takeSlot(node: NodeView, { rollout, again, free }: Turn, reconcile: Reconcile): void {
  const shared = rollout.rules.policy !== undefined
  if (shared || again.has(node)) free.again--
  if (shared || !again.has(node)) free.others--
  reconcile.take(rollout.key, node)
}
