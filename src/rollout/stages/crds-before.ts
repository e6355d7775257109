/** Gives the reading of the bundled CRDs a moment to end, because a later one is not recorded. */
import { blocker } from '../../api/reasons/reasons.ts'
import { isReadingCrdsBefore } from '../history/crds.ts'
import { claimOf } from '../reconcile/node.ts'
import { type ClaimedNode, inPhase, type Stage } from './stage.ts'

const MAX_WAIT_MS = 5_000

export const requireCrdsRead: Stage<ClaimedNode> = ({ rollout, node, work }, reconcile) => {
  if (!isReadingCrdsBefore(rollout, reconcile)) return undefined
  if (reconcile.timers.keepAndCheckElapsed('claimed', claimOf(node, work), MAX_WAIT_MS))
    return undefined
  return inPhase('Preflight', blocker('CheckingCrds', 'reading the CRDs of the bundled charts'))
}
