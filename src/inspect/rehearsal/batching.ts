/**
 * Speeds up the rehearsal of many nodes. Nodes that would use a slot one after another are modeled
 * as one upgrade that takes as long as all of them. Blockers still come from `decide`.
 */
import type { PlanKey, Work } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import {
  drainTimeoutOf,
  leadOf,
  openingsFor,
  reconcileWithPlans,
  requireFailuresWithinLimits,
  waveIndex,
} from '../../rollout/public/decisions.ts'
import { openingFrom } from '../../rollout/public/policies.ts'
import {
  type ClusterState,
  cordonIsOurs,
  isAvailable,
  isServer,
  type NodeView,
  type Reconcile,
  type Rollout,
  workOn,
} from '../../rollout/public/state.ts'
import { waitingNodes } from './waiting-nodes.ts'

/** The nodes that a slot upgrades before the node that has claimed it. */
interface Batch {
  readonly before: readonly NodeView[]
  /** Their total duration. */
  readonly ms: number
  /** The labels that mark them as done. */
  readonly labels: Readonly<Record<string, string>>
}

export function createBatcher() {
  /** How long nodes took from their claim until they were done. */
  const rounds = new Map<PlanKey, number[]>()
  /**
   * When each Plan's current batches end. Slots that start later end at the same time, because
   * simultaneous events need only one decision.
   */
  const ends = new Map<PlanKey, number>()
  /** Jobs that start in the same decision share one Reconcile, and with it the queues. */
  const reconciles = new WeakMap<ClusterState, Reconcile>()
  /** Nodes that the current decision has put in a batch. Only the next one sees their labels. */
  const batched = new WeakSet<NodeView>()

  function endOf(
    rollout: Rollout,
    round: number,
    waiting: number,
    { nodes, now: { wall: now } }: ClusterState,
  ): number {
    const { key } = rollout
    const known = ends.get(key) ?? 0
    if (known > now) return known
    const slots = nodes.filter((other) => workOn(other, key) !== undefined).length
    const openings = openingsFor(rollout)
    const closes = (openings && openingFrom(openings, now)?.until) ?? Infinity
    const left = closes - leadOf(rollout) - now
    // The last nodes before a window closes are not batched, so that `decide` says which ones fit.
    const end = now + round * Math.min(Math.floor(waiting / slots), Math.floor(left / round) - 1)
    ends.set(key, end)
    return end
  }

  return {
    recordDuration: (plan: PlanKey, ms: number) =>
      void rounds.set(plan, [...(rounds.get(plan) ?? []), ms]),
    /**
     * Call when the node's upgrade Job is about to start. Returns undefined if there is no batch.
     */
    batchBefore(node: NodeView, work: Work, state: ClusterState): Batch | undefined {
      const known = rounds.get(work.plan)
      if (known === undefined || isServer(node)) return undefined
      // A node that an operator has cordoned uses no extra budget, but the batched nodes would.
      if (node.unschedulable && !cordonIsOurs(node)) return undefined
      const round = known.reduce((sum, ms) => sum + ms, 0) / known.length
      const reconcile = reconciles.get(state) ?? reconcileWithPlans(state)
      reconciles.set(state, reconcile)
      const rollout = reconcile.rollouts.get(work.plan)
      if (rollout?.hash !== work.hash) return undefined
      const waiting = candidatesIn(waveIndex(rollout, node), rollout, reconcile).filter(
        (other) => !batched.has(other),
      )
      const ms = endOf(rollout, round, waiting.length, state) - state.now.wall
      const count = Math.round(ms / round)
      if (count < 1 || waiting.length === 0) return undefined
      // Take from the end, because the first nodes have pulled their images for the next round.
      const before = waiting.slice(-count)
      for (const other of before) batched.add(other)
      return { before, ms, labels: { [rollout.label]: work.hash } }
    },
  }
}

/**
 * The nodes of a wave that wait only for a slot. Servers, unavailable nodes and those whose drain
 * has timed out are never batched.
 */
function candidatesIn(wave: number, rollout: Rollout, reconcile: Reconcile): readonly NodeView[] {
  const isOrdinary = (node: NodeView): boolean =>
    !isServer(node) && isAvailable(node) && drainTimeoutOf(rollout, node) === undefined
  return reconcile.once(`batch ${rollout.key} ${wave}`, () =>
    waitingNodes(rollout, reconcile)
      .filter(
        ({ node, blocker, servers }) =>
          (blocker ?? servers ?? requireFailuresWithinLimits(rollout, node, reconcile)) ===
          undefined,
      )
      .map(({ node }) => node)
      .filter((node) => isOrdinary(node) && waveIndex(rollout, node) === wave),
  )
}

/** The same upgrade, started `ms` later. */
export function postponed({ startedAt, clearedAt: _clearedAt, ...work }: Work, ms: number): Work {
  const shift = (at: string): string => formatTime(Date.parse(at) + ms)
  return {
    ...work,
    claimedAt: shift(work.claimedAt),
    ...(startedAt === undefined ? {} : { startedAt: shift(startedAt) }),
  }
}
