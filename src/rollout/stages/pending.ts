/**
 * Pending: which nodes are taken next. A candidate passes the guards and then the claim checks, and
 * all are claimed in one write of the status.
 */
import { type Hold, hold } from '../../api/reasons.ts'
import { NODE_GUARDS } from '../guards/chain.ts'
import { notTooManyProblems, problemsOf } from '../guards/blocked.ts'
import { blockedOn } from '../guards/failures.ts'
import { checkNode } from '../guards/guard.ts'
import { takeKured } from '../guards/kured.ts'
import { nodeStartHolds } from '../guards/policy-gates.ts'
import { lineOf } from '../guards/queue.ts'
import { claimKey } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import type { Rollout } from '../pass/rollout.ts'
import type { NodeView } from '../pass/world.ts'
import { withoutDone } from './already-done.ts'
import { foresee } from './drain/forecast.ts'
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
type ClaimCheck = (node: NodeView, turn: Turn, pass: Pass) => readonly Hold[] | undefined

const allowed: ClaimCheck = (node, { rollout }, pass) => {
  const found =
    checkNode(NODE_GUARDS, rollout, node, pass) ?? notTooManyProblems(rollout, node, pass)
  if (SOON.has(found?.reason ?? '')) {
    keepPull(rollout, node, pass)
    // The time for which others have waited for it goes on.
    pass.timers.peek('awaited', claimKey(rollout, node))
  }
  return found && [found]
}

const pulled: ClaimCheck = (node, turn, pass) => {
  const found = imagePulled(turn.rollout, node, turn.pulls, pass)
  if (found?.reason === 'Pulling') awaitNode(node, turn, pass)
  return found && [found]
}

const inOrder: ClaimCheck = (node, turn, pass) => {
  const { rollout, awaited, free } = turn
  if (awaited === undefined) return undefined
  // Its pods are read meanwhile, for as many nodes as can be taken at once.
  if (turn.readAhead++ < free.others) foresee(rollout, node, pass)
  return [hold('Pulling', `node ${awaited} is taken first, and is being made ready`)]
}

function awaitNode(node: NodeView, turn: Turn, pass: Pass): void {
  if (!pass.timers.elapsed('awaited', claimKey(turn.rollout, node), AWAITED_MS))
    turn.awaited ??= node.name
}

const accepted: ClaimCheck = (node, { rollout }, pass) =>
  podAccepted(rollout, node, pass) ? undefined : []

const slotFree: ClaimCheck = (node, { rollout, again, free }) =>
  (again.has(node) ? free.again : free.others) > 0
    ? undefined
    : [hold('ConcurrencyReached', `all ${rollout.plan.spec.concurrency ?? 0} slots are taken`)]

const gatesMet: ClaimCheck = (node, turn, pass) => {
  const gated = nodeStartHolds(turn.rollout, node, pass)
  if (gated.length === 0) return undefined
  if (gated.every(({ blockedBy }) => blockedBy === `Node//${node.name}`)) passOver(node, turn, pass)
  return gated
}

/** The node's own pods hold it, so another one is looked at in its place. */
function passOver(node: NodeView, { rollout, pulls }: Turn, { timers }: Pass): void {
  if (timers.isNew('passedOver', `${rollout.key} ${node.uid}`)) pulls.left++
}

/** Asked before the claim, so that a node that cannot be drained takes no slot. */
const drainable: ClaimCheck = (node, turn, pass) => {
  const foreseen = foresee(turn.rollout, node, pass)
  if (foreseen.drains === 'yes') return undefined
  if (foreseen.drains === 'unknown') awaitNode(node, turn, pass)
  if (foreseen.drains === 'no') passOver(node, turn, pass)
  return [foreseen.hold]
}

/**
 * Its pods are read whatever else holds it, so that not all such nodes are read at once when that
 * ends.
 */
const stillHeld: ClaimCheck = (node, turn, pass) => {
  const foreseen = foresee(
    turn.rollout,
    node,
    pass,
    Math.ceil(++turn.passedOver / PASSED_OVER_GROUP),
  )
  return allowed(node, turn, pass) ?? (foreseen.drains === 'yes' ? undefined : [foreseen.hold])
}

const kuredLockTaken: ClaimCheck = (_node, { rollout }, pass) => {
  const found = takeKured(rollout, pass)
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
  planHolds: readonly Hold[],
  pass: Pass,
): Admission {
  const open = lineOf(rollout, slots, pass)
  if (planHolds.length > 0 || rollout.hash === '') return { claims: [], line: open }
  const waiting = withoutDone(rollout, open, pass)
  if (waiting.length === 0) return { claims: [], line: [] }
  const turn = beginTurn(rollout, slots, pass)
  const claims: NodeView[] = []
  const reported = { undrained: 0, others: 0 }
  let goesOn = false
  for (const node of waiting) {
    if (turn.pulls.left <= 0) break
    const holds = firstHolds(node, turn, pass)
    if (holds === undefined) {
      claims.push(node)
      takeSlot(node, turn, pass)
    } else if (holds.length > 0) {
      for (const { retryAt } of holds) if (retryAt !== undefined) pass.wakeAtWall(retryAt)
      // A Plan counts as stalled when all nodes that are reported wait for a person.
      const ends = !goesOn && !holds.some(({ endedBy }) => endedBy === 'person')
      const kind = blockedOn(rollout, node) === undefined ? 'others' : 'undrained'
      if (++reported[kind] <= MAX_REPORTED || ends)
        pass.node(rollout.key, node.name, 'Pending', ...holds)
      if (ends) goesOn = true
    }
  }
  return { claims, line: waiting.filter((node) => !claims.includes(node)) }
}

function beginTurn(rollout: Rollout, slots: Slots, pass: Pass): Turn {
  const limit = rollout.plan.spec.concurrency ?? 0
  const again = new Set([...slots.again, ...slots.retry])
  const free = limit - (pass.slots(rollout.key).size - again.size)
  // Without a policy a failure keeps its slot from others, as with SUC. With one, maxFailures says
  // when to stop.
  const shared = free + slots.failed.length
  const room =
    rollout.rules.policy === undefined
      ? { again: free, others: free - again.size }
      : { again: shared, others: shared }
  for (const found of problemsOf(rollout, pass))
    if (found !== undefined) pass.planHold(rollout.key, found)
  const left = Math.max(0, room.others) + Math.min(MAX_AHEAD, limit) + again.size
  const pulls = { pods: pullPods(rollout, pass), left, slow: 0, broken: 0 }
  return { rollout, again, free: room, pulls, passedOver: 0, awaited: undefined, readAhead: 0 }
}

function firstHolds(node: NodeView, turn: Turn, pass: Pass): readonly Hold[] | undefined {
  const wasPassedOver =
    pass.timers.peek('passedOver', `${turn.rollout.key} ${node.uid}`) !== undefined
  for (const check of wasPassedOver ? AFTER_PASSING_OVER : CLAIM_CHECKS) {
    const holds = check(node, turn, pass)
    if (holds !== undefined) return holds
  }
  return undefined
}

function takeSlot(node: NodeView, { rollout, again, free }: Turn, pass: Pass): void {
  const shared = rollout.rules.policy !== undefined
  if (shared || again.has(node)) free.again--
  if (shared || !again.has(node)) free.others--
  pass.take(rollout.key, node)
}
