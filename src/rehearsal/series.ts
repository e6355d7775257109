/**
 * Shortens the rehearsal of many nodes: those that follow each other in a slot are played as one,
 * which takes as long as all of them. What keeps nodes from being taken is still said by `decide`.
 */
import type { PlanKey, Work } from '../api/record.ts'
import { formatTime } from '../base/clock.ts'
import { notTooManyProblems } from '../rollout/guards/blocked.ts'
import { blockedOn } from '../rollout/guards/failures.ts'
import { leadOf } from '../rollout/guards/time.ts'
import { waveIndex } from '../rollout/guards/waves.ts'
import { cordonIsOurs, isAvailable, isServer, workOn } from '../rollout/reconcile/node.ts'
import type { Reconcile } from '../rollout/reconcile/reconcile.ts'
import type { Rollout } from '../rollout/reconcile/rollout.ts'
import type { NodeView, ClusterState } from '../rollout/reconcile/cluster-state.ts'
import { openingFrom, openingsOf } from '../rollout/policy/openings.ts'
import { reconcileWithPlans } from '../rollout/recheck.ts'
import { waitingNodes } from './line.ts'

/** What a slot does before it upgrades its own node. */
interface Series {
  readonly before: readonly NodeView[]
  /** How long these take together. */
  readonly ms: number
  /** They carry them when they are done. */
  readonly labels: Readonly<Record<string, string>>
}

export function createSeries() {
  /** How long nodes took from their claim until they were done. */
  const rounds = new Map<PlanKey, number[]>()
  /**
   * When the series under way end. Slots that begin later end with them: what happens at once takes
   * one decision.
   */
  const ends = new Map<PlanKey, number>()
  /** All Jobs that one decision starts share the lines. */
  const passes = new WeakMap<ClusterState, Reconcile>()
  /** Nodes in the series of the present decision. Their labels show only in the next one. */
  const played = new WeakSet<NodeView>()

  function endOf(
    rollout: Rollout,
    round: number,
    waiting: number,
    { nodes, now: { wall: now } }: ClusterState,
  ): number {
    const { key, plan, rules } = rollout
    const known = ends.get(key) ?? 0
    if (known > now) return known
    const slots = nodes.filter((one) => workOn(one, key) !== undefined).length
    const openings = openingsOf(plan.spec.window, rules.calendar)
    const closes = (openings && openingFrom(openings, now)?.until) ?? Infinity
    const left = closes - leadOf(rollout) - now
    // The last nodes before a window closes are played one by one: `decide` says which is the last.
    const end = now + round * Math.min(Math.floor(waiting / slots), Math.floor(left / round) - 1)
    ends.set(key, end)
    return end
  }

  return {
    took: (plan: PlanKey, ms: number) => void rounds.set(plan, [...(rounds.get(plan) ?? []), ms]),
    /**
     * The apply Job of this node is about to start. Returns undefined when no other comes before it
     * in its slot.
     */
    next(node: NodeView, work: Work, world: ClusterState): Series | undefined {
      const known = rounds.get(work.plan)
      if (known === undefined || isServer(node)) return undefined
      // In a budget, the others would need more room than a node that a person has cordoned.
      if (node.unschedulable && !cordonIsOurs(node)) return undefined
      const round = known.reduce((sum, ms) => sum + ms, 0) / known.length
      const reconcile = passes.get(world) ?? reconcileWithPlans(world)
      passes.set(world, reconcile)
      const rollout = reconcile.rollouts.get(work.plan)
      if (rollout?.hash !== work.hash) return undefined
      const waiting = candidatesIn(waveIndex(rollout, node), rollout, reconcile).filter(
        (one) => !played.has(one),
      )
      const ms = endOf(rollout, round, waiting.length, world) - world.now.wall
      const count = Math.round(ms / round)
      if (count < 1 || waiting.length === 0) return undefined
      // The images of the first ones have been pulled for the next round.
      const before = waiting.slice(-count)
      for (const one of before) played.add(one)
      return { before, ms, labels: { [rollout.label]: work.hash } }
    },
  }
}

/**
 * The nodes of a wave that wait only for a slot. Servers, unavailable nodes and those whose drain
 * has timed out are played one by one.
 */
function candidatesIn(wave: number, rollout: Rollout, reconcile: Reconcile): readonly NodeView[] {
  const isOrdinary = (node: NodeView): boolean =>
    !isServer(node) && isAvailable(node) && blockedOn(rollout, node) === undefined
  return reconcile.once(`series ${rollout.key} ${wave}`, () =>
    waitingNodes(rollout, reconcile)
      .filter(
        ({ node, blocker, servers }) =>
          (blocker ?? servers ?? notTooManyProblems(rollout, node, reconcile)) === undefined,
      )
      .map(({ node }) => node)
      .filter((node) => isOrdinary(node) && waveIndex(rollout, node) === wave),
  )
}

/** The same upgrade, begun later. */
export function postponed({ startedAt, ...work }: Work, ms: number): Work {
  const put = (at: string): string => formatTime(Date.parse(at) + ms)
  return {
    ...work,
    claimedAt: put(work.claimedAt),
    ...(startedAt === undefined ? {} : { startedAt: put(startedAt) }),
  }
}
