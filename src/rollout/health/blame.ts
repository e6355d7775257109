/** Whether a degraded cluster counts against the version that a Plan's watch leads to. */
import { compareVersionTexts } from '../../api/releases/version.ts'
import { hasTargetDoneDamage, type HealthState } from '../../api/state/plan-state.ts'
import { excusedIn } from './excuses.ts'

const isUpgrade = ({ from = '', target }: HealthState): boolean =>
  compareVersionTexts(from, target) === -1

const isRollback = ({ from = '', target }: HealthState): boolean =>
  compareVersionTexts(from, target) === 1

/** Returns true when the rollback began with all of the damage. */
function isRepairing(rollback: HealthState, { problems = [] }: HealthState): boolean {
  if (rollback.state === 'Degraded' && !hasTargetDoneDamage(rollback)) return true
  // What was still settling then has become an episode since.
  return problems.length > 0 && problems.every(excusedIn(rollback.excused))
}

/**
 * An upgrade fails while the cluster is degraded, even by earlier damage. A rollback does not.
 *
 * @param others the other Plans' watches. A Plan that never left the version sees the damage of the
 *   Plans that did.
 */
export function isDegradedByTarget(watch: HealthState, others: readonly HealthState[]): boolean {
  if (watch.state !== 'Degraded') return false
  const rollbacks = [watch, ...others].filter(
    (one) => one.target === watch.target && isRollback(one),
  )
  if (rollbacks.some((rollback) => isRepairing(rollback, watch))) return false
  return hasTargetDoneDamage(watch) || isUpgrade(watch)
}
