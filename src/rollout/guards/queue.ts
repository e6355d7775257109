/**
 * The queue: which node is next, and when a slot is released. All unfinished (Plan, node) pairs are
 * ranked:
 *
 * 1. Upgrades that have started.
 * 2. Earlier Plans (`after`, `prepare`) before the Plans that wait for them.
 * 3. Servers before the agents that must not be newer than them.
 * 4. Nodes that occupy a slot: claims, then failed nodes that an operator retries. Ranks 2 and 3
 *    make them release it.
 * 5. Waves, in their order.
 * 6. SUC's order. Automatic retries come last.
 *
 * A Plan claims the first nodes in its queue that no guard blocks. A slot is free again when its
 * node is done, or when the Plan no longer wants a node whose upgrade has not started
 * (`stages/preflight.ts`). One rule resolves every conflict: such a node releases its slot when it
 * has to wait for a pair of higher rank, or when it has been blocked for five minutes. So waits
 * cannot form a cycle.
 */
import type { Blocker } from '../../api/reasons.ts'
import { claimKey, cordonIsOurs, isClaimed, isServer, recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { inSucOrder, type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { drainTimeoutOf, occupiesSlotAfterFailure } from './failures.ts'
import { isCordonedByOthers, whenCordoned } from './node-in-use.ts'
import { outdatedServer } from './skew.ts'
import { waveIndex } from './waves.ts'

/**
 * Nodes that occupy a slot and will be claimed again: `again` before all others, `retry` after
 * them.
 */
export interface Retries {
  readonly again: readonly NodeView[]
  readonly retry: readonly NodeView[]
}

/**
 * The nodes that the Plan has yet to claim, the next one first. Within a wave, nodes that were
 * cordoned outside Drover come after the others, and those whose drain has timed out come last.
 */
export function queueOf(
  rollout: Rollout,
  { again, retry }: Retries,
  reconcile: Reconcile,
): readonly NodeView[] {
  const { key, kubernetes, version } = rollout
  const waiting = unfinishedOf(rollout).filter(
    (node) => !reconcile.hasSlot(key, node) && workOn(node, key) === undefined,
  )
  const serversFirst = kubernetes && outdatedServer(version, reconcile) !== undefined
  const delay = (node: NodeView): number =>
    drainTimeoutOf(rollout, node) !== undefined
      ? 2
      : Number(isCordonedByOthers(node) && whenCordoned(rollout, node) !== 'Include')
  const rank = (node: NodeView): number =>
    (serversFirst && !isServer(node) ? 1e6 : 0) + 3 * waveIndex(rollout, node) + delay(node)
  const ranked = inSucOrder(rollout, waiting, reconcile.cluster).map((node) => ({
    node,
    rank: rank(node),
  }))
  return again.concat(
    ranked.sort((a, b) => a.rank - b.rank).map(({ node }) => node),
    retry,
  )
}

/**
 * Of two claims, the first is the one whose upgrade has started, then the one that is cordoned,
 * then the older one.
 */
function precedes(one: NodeView, other: NodeView): boolean {
  const [first, second] = [one, other].map((node) => {
    const { work } = recordOf(node)
    return (
      work &&
      `${work.jobUID !== undefined ? 0 : cordonIsOurs(node) ? 1 : 2} ${work.claimedAt} ${node.name}`
    )
  })
  return first !== undefined && second !== undefined && first < second
}

/**
 * Returns true when the node may ignore the other one in a limit that both exceed, for example
 * because the limit was lowered after their claims. Failed nodes have equal rank: the first that
 * can be retried goes first, because another may be beyond repair.
 */
export function overtakes(
  rollout: Rollout,
  node: NodeView,
  other: NodeView,
  reconcile: Reconcile,
): boolean {
  if (recordOf(other).work !== undefined)
    return workOn(node, rollout.key) !== undefined && precedes(node, other)
  // A node that failed under a non-disruptive Plan does not count as in progress.
  return (
    occupiesSlotAfterFailure(rollout, node, reconcile) &&
    reconcile.inFlight(other)?.failed !== false &&
    !isClaimed(other, reconcile.cluster)
  )
}

/** The guards that enforce ranks 2, 3 and 5. Their blockers name what goes first. */
const TURNS: ReadonlySet<string> = new Set(['WaitingForPlan', 'AheadOfServers', 'WavePending'])

/**
 * Of a node's blockers, the one that lets a pair of higher rank go first. That pair may need the
 * node's slot, or its place in a budget.
 */
export const outrankedBy = (
  node: NodeView,
  blockers: readonly Blocker[],
  reconcile: Reconcile,
): Blocker | undefined =>
  blockers.find(({ reason, blockedBy }) => {
    if (blockedBy === undefined) return false
    const other = reconcile.nodeNamed(blockedBy.replace('Node//', ''))
    return (
      TURNS.has(reason) ||
      (other !== undefined && reconcile.disrupted(other) && precedes(other, node))
    )
  })

/** Long enough for transient causes, such as the taint of a network plugin that restarts. */
const BLOCKED_MS = 300_000

/**
 * The release rule. The five minutes restart when nothing blocks the node. Pass only blockers that
 * also prevent a new claim, or the node would be cordoned and released over and over. A failed node
 * keeps its slot until it is retried, and time alone never releases it (`stages/failed.ts`).
 */
export function reasonToRelease(
  rollout: Rollout,
  node: NodeView,
  blockers: readonly Blocker[],
  reconcile: Reconcile,
): Blocker | undefined {
  const isOverdue =
    blockers.length > 0 && reconcile.timers.elapsed('blocked', claimKey(rollout, node), BLOCKED_MS)
  return outrankedBy(node, blockers, reconcile) ?? (isOverdue ? blockers[0] : undefined)
}
