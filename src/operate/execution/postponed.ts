/** Finds out whether the Plans will not install the watched version now, because of its channel. */
import { ANNOTATION_PLAN_STATE } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { UpcomingRelease } from '../../api/plan/status.ts'
import { hasWithdrawn, isSameVersion } from '../../api/policy/release.ts'
import { parsePlanState } from '../../api/state/plan-state.ts'
import type { Target } from '../planning/target.ts'

/** The entry of `status.upcoming` for the target, if it waits for more than a window. */
export function postponedIn(plans: readonly Plan[], target: Target): UpcomingRelease | undefined {
  return plans
    .flatMap(({ status }) => status.upcoming ?? [])
    .find(
      ({ version, reason }) =>
        isSameVersion(version, target.version.text) && reason !== 'OutsideWindow',
    )
}

export function isWithdrawnIn(plans: readonly Plan[], target: Target): boolean {
  return plans.some(({ metadata }) => {
    const state = parsePlanState(metadata.annotations[ANNOTATION_PLAN_STATE])
    return state.is === 'Ok' && hasWithdrawn(state.value?.channel, target.version.text)
  })
}
