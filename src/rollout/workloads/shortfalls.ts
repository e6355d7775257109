/**
 * A node's record forgets its moves when the node fails or is released. So the Plan stores what is
 * still missing, or the next drain would take that damage for the normal state and add to it.
 */
import { FAILING_WORKLOADS } from '../../api/policy/workloads.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import { isSameWhenStored } from '../health/record.ts'
import { wasRecentlyActive } from '../health/watch.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import { hasNodesAhead } from '../reconcile/steps.ts'
import type { WorkloadID } from '../reconcile/workload.ts'
import { findLateFailures } from './late-failures.ts'
import { allMoves } from './moves.ts'
import { isAcceptedWorkload } from './stalls.ts'
import { tallyOf } from './tally.ts'

type Shortfalls = NonNullable<PlanState['shortfalls']>

/** Replacements that start sooner cost no write of the Plan. */
const USUAL_START_MS = 30_000

const POLL_MS = 30_000

/** The Plan's state has a bounded size. */
const MAX_SHORTFALLS = 40

/** Undefined when the Plan's state does not change. */
export function shortfallsToStore(rollout: Rollout, reconcile: Reconcile): Shortfalls | undefined {
  if (rollout.hash === '' || rollout.rules.problem !== undefined) return undefined
  const stored = rollout.state.shortfalls ?? {}
  const next = nextShortfalls(stored, rollout, reconcile)
  return isSameWhenStored(next, stored) ? undefined : next
}

function nextShortfalls(stored: Shortfalls, rollout: Rollout, reconcile: Reconcile): Shortfalls {
  const { rules, operation, state, version } = rollout
  if (rules.workloads !== 'Protect' || operation.repairs) return {}
  if (hasNodesAhead(rollout)) return currentShortfalls(stored, rollout, reconcile)
  // No drain is left to hold back, but crashes still decide the rollout's result.
  const crashes = Object.entries(stored).filter(([, { crashesOn }]) => crashesOn === version)
  if (state.health !== undefined && wasRecentlyActive(state.health, reconcile))
    return currentShortfalls(Object.fromEntries(crashes), rollout, reconcile)
  // What crashes much later has other causes, but known damage lasts until it is repaired.
  if (crashes.length < FAILING_WORKLOADS) return {}
  const stands = (id: WorkloadID): boolean =>
    !isAcceptedWorkload(id, rollout, reconcile) && !hasRecovered(id, reconcile)
  return Object.fromEntries(crashes.filter(([id]) => stands(id)))
}

function currentShortfalls(stored: Shortfalls, rollout: Rollout, reconcile: Reconcile): Shortfalls {
  const open = new Map(Object.entries(stored).filter(([id]) => !hasRecovered(id, reconcile)))
  for (const [id, [first]] of allMoves(reconcile)) {
    if (first?.work.plan !== rollout.key || open.has(id) || open.size >= MAX_SHORTFALLS) continue
    if (isLate(id, reconcile)) open.set(id, { ready: first.ready, node: first.node.name })
  }
  for (const { id, ready, node } of findLateFailures(rollout, reconcile))
    if (open.has(id) || open.size < MAX_SHORTFALLS)
      open.set(id, { ready, node, ...open.get(id), crashesOn: rollout.version })
  return Object.fromEntries([...open].filter(([id]) => !isAcceptedWorkload(id, rollout, reconcile)))
}

function hasRecovered(id: WorkloadID, reconcile: Reconcile): boolean {
  if (reconcile.ask('workload', id, POLL_MS, {})?.is !== 'Ok') return false
  const tally = tallyOf(id, reconcile)
  return tally === undefined || tally.replacements.is === 'NotNeeded'
}

function isLate(id: WorkloadID, reconcile: Reconcile): boolean {
  const tally = tallyOf(id, reconcile)
  if (tally === undefined || tally.replacements.is === 'NotNeeded') return false
  if (tally.replacements.is !== 'Starting') return true
  return tally.at - reconcile.timers.keepAndGetStart('workloadShort', id).mono >= USUAL_START_MS
}
