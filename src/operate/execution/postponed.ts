/** Finds out whether the Plans will not install the watched version now, because of its channel. */
import { ANNOTATION_MEMORY } from '../../api/names.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { UpcomingRelease } from '../../api/plan/status.ts'
import { hasWithdrawn, isSameVersion } from '../../api/policy/release.ts'
import { parseMemory } from '../../api/state/memory.ts'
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
    const state = parseMemory(metadata.annotations[ANNOTATION_MEMORY])
    return state.ok && hasWithdrawn(state.memory?.channel, target.version.text)
  })
}
