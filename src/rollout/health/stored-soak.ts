/** Converts between the states of a soak and its released format in the Plan's state. */
import type { PlanState } from '../../api/state/plan-state.ts'
import type { Soak } from './states.ts'

/** The stored soak of one version stays until the Plan is complete with the next. */
export function soakOf({ soak }: Pick<PlanState, 'soak'>, version: string): Soak {
  if (soak?.version !== version) return { state: 'WaitingForNodes' }
  const { healthySince, qualifiedAt, checkedAt, overdue } = soak
  if (healthySince === undefined)
    return qualifiedAt === undefined ? { state: 'Interrupted' } : { state: 'Failing', qualifiedAt }
  if (qualifiedAt !== undefined) return { state: 'Qualified', healthySince, qualifiedAt }
  const state = overdue === true ? 'Overdue' : 'Soaking'
  return { state, healthySince, checkedAt: checkedAt ?? healthySince }
}

export const hasQualified = ({ state }: Soak): boolean =>
  state === 'Qualified' || state === 'Failing'

export function storedSoak(
  { state, ...times }: Soak,
  { hash, version }: { readonly hash: string; readonly version: string },
  before: PlanState['soak'],
): PlanState['soak'] {
  if (state === 'WaitingForNodes') return before
  return {
    ...(before?.version === version ? before : {}),
    hash,
    version,
    healthySince: undefined,
    checkedAt: undefined,
    qualifiedAt: undefined,
    overdue: state === 'Overdue' || undefined,
    ...times,
  }
}
