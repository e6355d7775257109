/** Whether a degraded cluster counts against the version that a Plan's watch leads to. */
import { compareVersionTexts, toReleaseForm } from '../../api/releases/version.ts'
import {
  hasTargetDoneDamage,
  type HealthState,
  type PlanState,
} from '../../api/state/plan-state.ts'
import { parseRollbackRequest } from '../../api/state/rollback-request.ts'
import { excusedIn } from './excuses.ts'

const isUpgrade = ({ from = '', target }: HealthState): boolean =>
  compareVersionTexts(from, target) === -1

/** Returns true when the Plan has rolled back to the watch's target, and began with all the damage. */
function isRepairing(
  { health, rollback }: PlanState,
  { target, problems = [] }: HealthState,
): boolean {
  if (health?.target !== target) return false
  if (parseRollbackRequest(rollback?.value ?? '')?.to.text !== toReleaseForm(target)) return false
  if (health.state === 'Degraded' && !hasTargetDoneDamage(health)) return true
  // What was still settling then has become an episode since.
  return problems.length > 0 && problems.every(excusedIn(health.excused))
}

/**
 * An upgrade fails while the cluster is degraded, even by earlier damage. A rollback does not.
 *
 * @param plans the states of all Kubernetes Plans. One that never left the version sees the damage
 *   of those that did.
 */
export function isDegradedByTarget(watch: HealthState, plans: readonly PlanState[]): boolean {
  if (watch.state !== 'Degraded' || plans.some((plan) => isRepairing(plan, watch))) return false
  return hasTargetDoneDamage(watch) || isUpgrade(watch)
}
