/** Converts between the states of a soak and its released format in the Plan's state. */
import type { PlanState } from '../../api/state/plan-state.ts'
import type { Soak } from './states.ts'

/** The stored soak of one version stays until the Plan is complete with the next. */
export function soakOf({ soak }: Pick<PlanState, 'soak'>, version: string): Soak {
  if (soak?.version !== version) return { is: 'WaitingForNodes' }
  const { healthySince, qualifiedAt, checkedAt, overdue } = soak
  if (healthySince === undefined)
    return qualifiedAt === undefined ? { is: 'Interrupted' } : { is: 'Failing', qualifiedAt }
  if (qualifiedAt !== undefined) return { is: 'Qualified', healthySince, qualifiedAt }
  const state = overdue === true ? 'Overdue' : 'Soaking'
  return { is: state, healthySince, checkedAt: checkedAt ?? healthySince }
}

export const hasQualified = ({ is }: Soak): boolean => is === 'Qualified' || is === 'Failing'

export function storedSoak(
  { is, ...times }: Soak,
  { hash, version }: { readonly hash: string; readonly version: string },
  before: PlanState['soak'],
): PlanState['soak'] {
  if (is === 'WaitingForNodes') return before
  return {
    ...(before?.version === version ? before : {}),
    hash,
    version,
    healthySince: undefined,
    checkedAt: undefined,
    qualifiedAt: undefined,
    overdue: is === 'Overdue' || undefined,
    ...times,
  }
}
