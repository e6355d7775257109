/**
 * Which node is next, and when a slot is released. Three rules decide that:
 *
 * - Within a Plan, `queueOf` sorts the nodes, and the Plan claims the first that no guard blocks.
 * - Between Plans there is no common list. Guards make a node wait for an earlier Plan (`after`,
 *   `prepare`), for the servers or for an earlier wave: see `TURNS`.
 * - Of two claims that exceed a limit together, `precedes` says which one stays.
 *
 * A slot is free again when its node is done, or when the Plan no longer wants a node whose upgrade
 * has not started (`stages/preflight.ts`). Such a node also releases its slot when it has to wait
 * for its turn or for a claim that precedes it, or when it has been blocked for five minutes. So
 * waits cannot form a cycle.
 */
import { type Blocker, hasCause } from '../../api/reasons/reasons.ts'
import { ascending, firstIf, inOrder, lastIf } from '../../base/order.ts'
import { hasKnownDamage } from '../health/known-damage.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { claimKey, cordonIsOurs, isClaimed, isServer, recordOf, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { awaitsRollback, inSucOrder, type Rollout, unfinishedOf } from '../reconcile/rollout.ts'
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

/** What decides a node's place, worked out once instead of in each comparison. */
interface Candidate {
  readonly node: NodeView
  readonly leadsAgents: boolean
  readonly wave: number
  readonly hasTimedOut: boolean
  readonly isInUse: boolean
  readonly hasBadRelease: boolean
  readonly needsRepair: boolean
}

const QUEUE_ORDER = inOrder<Candidate>(
  firstIf(({ leadsAgents }) => leadsAgents),
  ascending(({ wave }) => wave),
  lastIf(({ hasTimedOut }) => hasTimedOut),
  lastIf(({ hasTimedOut, isInUse }) => isInUse && !hasTimedOut),
  // A node that only lags behind could fail, and keep these on the bad release.
  firstIf(({ hasBadRelease }) => hasBadRelease),
  firstIf(({ needsRepair }) => needsRepair),
)

/** The nodes that the Plan has yet to claim, the next one first. Equal nodes keep SUC's order. */
export function queueOf(
  rollout: Rollout,
  { again, retry }: Retries,
  reconcile: Reconcile,
): readonly NodeView[] {
  const { key, kubernetes, version } = rollout
  const waiting = unfinishedOf(rollout).filter(
    (node) => !reconcile.hasSlot(key, node) && workOn(node, key) === undefined,
  )
  const hasOldServer = kubernetes && outdatedServer(version, reconcile) !== undefined
  const serversLead = hasOldServer || rollout.operation.ordersRoles
  const candidates = inSucOrder(rollout, waiting, reconcile.cluster).map(
    (node): Candidate => ({
      node,
      leadsAgents: serversLead && isServer(node),
      hasBadRelease: awaitsRollback(rollout, node),
      needsRepair: awaitsRollback(rollout, node) && hasKnownDamage(rollout, node, reconcile),
      wave: waveIndex(rollout, node),
      hasTimedOut: drainTimeoutOf(rollout, node) !== undefined,
      isInUse: isCordonedByOthers(node) && whenCordoned(rollout, node) !== 'Include',
    }),
  )
  const ordered = candidates.toSorted(QUEUE_ORDER).map(({ node }) => node)
  return again.concat(ordered, retry)
}

const hasJob = (node: NodeView): boolean => recordOf(node).work?.jobUID !== undefined

const CLAIM_ORDER = inOrder<NodeView>(
  firstIf(hasJob),
  firstIf((node) => !hasJob(node) && cordonIsOurs(node)),
  ascending((node) => recordOf(node).work?.claimedAt ?? ''),
  ascending(({ name }) => name),
)

/** False unless both nodes are claimed. */
const precedes = (node: NodeView, other: NodeView): boolean =>
  recordOf(node).work !== undefined &&
  recordOf(other).work !== undefined &&
  CLAIM_ORDER(node, other) < 0

/**
 * Returns true when the node may ignore the other one in a limit that both exceed, for example
 * because the limit was lowered after their claims. Of failed nodes, the first that can be
 * retried goes first, because another may be beyond repair.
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

/**
 * Of a node's blockers, the one that lets another Plan or node go first. That one may need the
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
      hasCause(reason, 'EarlierPlan', 'EarlierWave') ||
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
    blockers.length > 0 &&
    reconcile.timers.keepAndCheckElapsed('blocked', claimKey(rollout, node), BLOCKED_MS)
  return outrankedBy(node, blockers, reconcile) ?? (isOverdue ? blockers[0] : undefined)
}
