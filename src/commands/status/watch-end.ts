/** When `status --watch --exit-code` may report success. */
import { areNodesDone, type Verdict } from '../../rollout/public/state.ts'

/**
 * After the last node of a protected rollout, the watch observes as long as `drover upgrade` does.
 * Call the result at every poll. A rollout that was over before the first call needs no wait.
 */
export function createEndCheck(): (verdict: Verdict, now: number) => boolean {
  let doneSince: number | undefined = Number.NEGATIVE_INFINITY
  return (verdict, now) => {
    doneSince = areNodesDone(verdict) ? (doneSince ?? now) : undefined
    if (doneSince === undefined) return false
    return !verdict.isProtected || now - doneSince >= verdict.finalAfterMs
  }
}
