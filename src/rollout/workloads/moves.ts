/**
 * The workloads that the nodes in progress have moved, across all Plans. Each drain writes them into
 * its node's record before it evicts, so a new leader knows how many pods to expect.
 */
import type { Work } from '../../api/state/record.ts'
import { groupedBy } from '../../base/cached.ts'
import { ascending, inOrder } from '../../base/order.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { cordonIsOurs, patchWork, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { stampNow } from '../reconcile/stamps.ts'
import { isBetweenSteps, releasesSoFar } from '../reconcile/steps.ts'
import type { WorkloadID } from '../reconcile/workload.ts'

/** A node's clock may be this far behind. */
export const CLOCK_MARGIN_MS = 30_000

/** Lets kube-proxy learn of a new pod, and catches one without a probe that exits at once. */
export const STEADY_MS = 2_000

export interface Move {
  readonly id: WorkloadID
  readonly node: NodeView
  readonly work: Work
  /** When the drain began, as a stamp. */
  readonly at: number
  /** How many pods of the workload were Ready before. */
  readonly ready: number
}

/** A kubelet can write its node's record, but cannot take a slot. */
export function trustedWorkOf(node: NodeView, reconcile: Reconcile): Work | undefined {
  const { work } = recordOf(node)
  return work !== undefined && reconcile.hasSlot(work.plan, node) ? work : undefined
}

function movesOff(node: NodeView, reconcile: Reconcile): Move[] {
  const work = trustedWorkOf(node, reconcile)
  if (work?.moved === undefined) return []
  const { at, ready: counts } = work.moved
  return Object.entries(counts).map(([id, ready]) => ({ id, node, work, at, ready }))
}

/** Drains take turns in this order, which is the same for all workloads, so no two wait for each other. */
const inTurn = inOrder<Move>(
  ascending(({ at }) => at),
  ascending(({ node }) => node.name),
)

export const allMoves = (reconcile: Reconcile): ReadonlyMap<WorkloadID, readonly Move[]> =>
  reconcile.once('moves', () => {
    const moves = reconcile.recorded.flatMap((node) => movesOff(node, reconcile))
    return groupedBy(moves.toSorted(inTurn), ({ id }) => id)
  })

export const movesOf = (id: WorkloadID, reconcile: Reconcile): readonly Move[] =>
  allMoves(reconcile).get(id) ?? []

const shortfallsOf = (id: WorkloadID, { rollouts }: Reconcile): { ready: number; node: string }[] =>
  [...rollouts.values()].flatMap(({ state }) => state.shortfalls?.[id] ?? [])

export const crashesOnTarget = (id: WorkloadID, { rollouts }: Reconcile): boolean =>
  [...rollouts.values()].some((rollout) =>
    releasesSoFar(rollout).some((version) => rollout.state.shortfalls?.[id]?.crashesOn === version),
  )

/** Its crashes hold a rollout, so a new pod that is Ready for a moment is no repair. */
export const isOnProbation = (id: WorkloadID, reconcile: Reconcile): boolean =>
  crashesOnTarget(id, reconcile) &&
  [...reconcile.rollouts.values()].some(
    (rollout) =>
      rollout.state.workloads?.stalled[id] !== undefined || isBetweenSteps(rollout, reconcile),
  )

export function readyBefore(id: WorkloadID, reconcile: Reconcile): number {
  const known = [...movesOf(id, reconcile), ...shortfallsOf(id, reconcile)]
  return Math.max(0, ...known.map(({ ready }) => ready))
}

/** It has failed, or is in quarantine. */
export const isLeftCordoned = (node: NodeView | undefined): boolean =>
  node !== undefined && recordOf(node).work === undefined && cordonIsOurs(node)

export const lacksPodOfFailedNode = (id: WorkloadID, reconcile: Reconcile): boolean =>
  shortfallsOf(id, reconcile).some(({ node }) => isLeftCordoned(reconcile.nodeNamed(node)))

export function recordMoves(
  { node, work }: Pick<Move, 'node' | 'work'>,
  ready: Readonly<Record<WorkloadID, number>>,
  reconcile: Reconcile,
  unprotected: string[] = [],
): void {
  const before = work.moved ?? {
    at: stampNow(reconcile),
    ready: {},
    ...(unprotected.length === 0 ? {} : { unprotected }),
  }
  const moved = { ...before, ready: { ...before.ready, ...ready } }
  reconcile.timers.keepRunning('recordingMoves', node.name)
  reconcile.step(node.name, [patchWork(node, { ...work, moved })])
}

/**
 * Most replacements are Ready within seconds, but a wait can also last for hours. Two of the first
 * intervals just cover the time for which a new pod must be seen Ready.
 */
export function workloadPollMs(waitedMs: number): number {
  if (waitedMs < 30_000) return STEADY_MS / 2 + 100
  return waitedMs < 180_000 ? 3_000 : 10_000
}
