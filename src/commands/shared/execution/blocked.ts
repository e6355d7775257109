/** Decides whether a rehearsal is a reason not to start. */
import type { BlockerReason } from '../../../api/reasons/reasons.ts'
import { isIncomplete, type Rehearsal } from '../rehearsal/rehearse.ts'
import { isIntended } from '../view/outcome.ts'

const BEHIND_OTHERS: ReadonlySet<string> = new Set<BlockerReason>([
  'AheadOfServers',
  'WaitingForPlan',
])

/**
 * Returns true if the rollout would stop for manual action that no operator has asked for. A
 * blocker that the cluster ends does not count, because nothing heals in a rehearsal.
 */
export function needsManualAction({ blockers }: Rehearsal): boolean {
  const causes = blockers.filter(({ reason }) => !BEHIND_OTHERS.has(reason))
  // Without a cause, nodes wait for a server or a Plan that this upgrade leaves out.
  return causes.length === 0
    ? blockers.length > 0
    : causes.some(({ reason, endedBy }) => endedBy === 'person' && !isIntended(reason))
}

export const cannotStart = (rehearsal: Rehearsal): boolean =>
  isIncomplete(rehearsal) && rehearsal.end === undefined
