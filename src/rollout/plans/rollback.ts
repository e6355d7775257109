/**
 * `drover rollback` sets the annotation drover.io/rollback to `FROM>TO`. For as long as it is there,
 * the Plan does not install FROM. The way back to TO is open only until the request is served:
 *
 *   (new value)    → Urgent  the Plan targets TO, whatever its channel offers
 *   Urgent         → Lapsed  after a day: windows apply again, and a newer release may replace TO
 *   Urgent, Lapsed → Served  every Plan that rolls back this step is done with it
 */
import { isDeepStrictEqual } from 'node:util'
import type { Plan } from '../../api/plan/plan.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { compareToTarget, compareVersionTexts, toTagForm } from '../../api/releases/version.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import {
  isSameStep,
  type RollbackRequest,
  rollbackRequestOf,
} from '../../api/state/rollback-request.ts'
import type { NodeView, PlanView } from '../reconcile/cluster-state.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { hasCompleteCondition, releaseToUndo } from '../reconcile/rollout.ts'
import { correctedStamp, isReached, stampNow } from '../reconcile/stamps.ts'
import { selectedBy } from './node-selector.ts'
import { URGENT_MS } from './start-request.ts'
import type { Goal } from './stepping.ts'

export type RollbackPhase = 'Urgent' | 'Lapsed' | 'Served'

export function rollbackPhaseOf(
  { value }: RollbackRequest,
  state: PlanState | undefined,
): RollbackPhase {
  const stored = state?.rollback
  if (stored?.value !== value) return 'Urgent'
  return stored.phase === 'Urgent' || stored.phase === 'Lapsed' ? stored.phase : 'Served'
}

export const phaseIn = (request: RollbackRequest, view: PlanView): RollbackPhase =>
  rollbackPhaseOf(
    request,
    view.plan !== undefined && view.state.is === 'Ok' ? view.state.value : undefined,
  )

/** For a Plan on a channel, which keeps TO until the channel has a release after FROM. */
export function rolledBackGoal(goal: Goal, request: RollbackRequest, state: PlanState): Goal {
  const { from, to } = request
  const isUrgent = rollbackPhaseOf(request, state) === 'Urgent'
  const isSkipped =
    compareVersionTexts(goal.version, to.text) === 1 &&
    (isUrgent || compareVersionTexts(goal.version, from.text) !== 1)
  if (!isSkipped && !(isUrgent && goal.version === '')) return goal
  const problem = goal.problem?.failed === true ? goal.problem : undefined
  return { ...goal, version: toTagForm(to.text), problem }
}

/** The request, if the Plan's rollout of this version is its rollback. */
export function rollbackInProgress(
  request: RollbackRequest | undefined,
  { key, version, state }: { key: string; version: string; state: PlanState },
  selected: ReadonlyMap<string, NodeView>,
): RollbackRequest | undefined {
  if (request === undefined || !isSameVersion(version, request.to.text)) return undefined
  if (rollbackPhaseOf(request, state) === 'Served') return undefined
  const nodes = [...selected.values()]
  // Clusters may share their Plans. In one that is further behind, this is an ordinary upgrade.
  const isUpgrade =
    nodes.some(({ kubeletVersion }) => compareToTarget(kubeletVersion, version) === -1) &&
    !nodes.some((node) => releaseToUndo(node, key, request))
  return isUpgrade ? undefined : request
}

/** Returns the state with the phase of the request, or undefined when nothing changes. */
export function withRollbackTracked(
  request: RollbackRequest | undefined,
  state: PlanState,
  reconcile: Reconcile,
): PlanState | undefined {
  const { rollback: stored, ...rest } = state
  // An annotation that is added again is a new request, even with the same value.
  if (request === undefined) return stored === undefined ? undefined : rest
  if (rollbackPhaseOf(request, state) === 'Served') return undefined
  const { value } = request
  const known = stored?.value === value ? stored : undefined
  const at = known === undefined ? stampNow(reconcile) : correctedStamp(known.at, reconcile)
  const hasLapsed = known?.phase === 'Lapsed' || isReached(at + URGENT_MS, reconcile)
  const open: RollbackPhase = hasLapsed ? 'Lapsed' : 'Urgent'
  const rollback = { value, at, phase: isServed(request, reconcile) ? 'Served' : open }
  return isDeepStrictEqual(rollback, stored) ? undefined : { ...state, rollback }
}

/** The servers must not take the next release while the agents still wait for them at TO. */
function isServed(step: RollbackRequest, reconcile: Reconcile): boolean {
  const { plans, settings } = reconcile.cluster
  return plans.every((view) => {
    if (view.plan === undefined || view.namespace !== settings.namespace) return true
    const own = rollbackRequestOf(view.plan)
    if (own === undefined || !isSameStep(step, own) || phaseIn(own, view) === 'Served') return true
    return isPast(own, view.key, view.plan, reconcile)
  })
}

function isPast(request: RollbackRequest, key: string, plan: Plan, reconcile: Reconcile): boolean {
  const { from, to } = request
  const { applying, conditions, latestVersion } = plan.status
  const nodes = [...selectedBy(plan, reconcile).selected.values()]
  if (applying.length > 0 || nodes.some((node) => releaseToUndo(node, key, request))) return false
  return (
    (hasCompleteCondition(conditions) && isSameVersion(latestVersion, to.text)) ||
    nodes.some(({ kubeletVersion }) => compareToTarget(kubeletVersion, from.text) === 1)
  )
}
