/** When `status --watch --exit-code` may report success. */
import { areNodesDone, type Verdict } from '../../rollout/public/state.ts'

/**
 * After the last node of a protected rollout, the watch observes as long as `drover upgrade` does.
 * Call the result at every poll. A rollout that was over before the first call needs no wait.
 */
export function createEndCheck(): (verdict: Verdict, now: number) => boolean {
  let unfinishedAt = Number.NEGATIVE_INFINITY
  return (verdict, now) => {
    if (areNodesDone(verdict))
      return !verdict.isProtected || now - unfinishedAt >= verdict.finalAfterMs
    unfinishedAt = now
    return false
  }
}
