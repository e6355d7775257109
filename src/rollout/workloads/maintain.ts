/** Follows the workloads that were moved, whichever stage their nodes are in. */
import type { Reconcile } from '../reconcile/reconcile.ts'
import { grantsOf } from './grants.ts'
import { allMoves } from './moves.ts'
import { returnDetachedPods } from './reattach.ts'
import { tallyOf } from './tally.ts'

/** For replacements that no stage is waiting for yet. */
const POLL_MS = 20_000

export function maintainWorkloads(reconcile: Reconcile): void {
  for (const id of allMoves(reconcile).keys()) {
    const tally = tallyOf(id, reconcile)
    const isShort = tally !== undefined && tally.replacements.is !== 'NotNeeded'
    const isMoving = grantsOf(id, reconcile).size > 0 || isShort
    reconcile.ask('workload', id, isMoving ? POLL_MS : Number.POSITIVE_INFINITY, {})
  }
  returnDetachedPods(reconcile)
}
