/** Decides whether a rehearsal is a reason not to start. */
import { hasCause } from '../../api/reasons/reasons.ts'
import { isIntended } from '../../rollout/public/state.ts'
import type { Rehearsal } from '../../inspect/rehearsal/rehearse.ts'

/**
 * Returns true if the rollout would stop for manual action that no operator has asked for. A
 * blocker that the cluster ends does not count, because nothing heals in a rehearsal.
 */
export function needsManualAction({ blockers }: Rehearsal): boolean {
  const causes = blockers.filter(({ reason }) => !hasCause(reason, 'EarlierPlan'))
  // Without a cause, nodes wait for a server or a Plan that this upgrade leaves out.
  return causes.length === 0
    ? blockers.length > 0
    : causes.some(({ reason, endedBy }) => endedBy === 'person' && !isIntended(reason))
}
