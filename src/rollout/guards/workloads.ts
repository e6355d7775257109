/** No further node is claimed while the workloads that earlier drains have moved do not work. */
import { WORKLOADS_FAILING_MS } from '../../api/policy/workloads.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import { firstIf } from '../../base/order.ts'
import { unfinishedOf } from '../reconcile/rollout.ts'
import { failingOnUpgradedNodes, failingText } from '../workloads/failing.ts'
import { ACCEPT_ADVICE, noteFailing, stallBlocker, stalledWorkloads } from '../workloads/stalls.ts'
import { isReadingStrandedPods } from '../workloads/stranded.ts'
import type { PlanGuard } from './guard.ts'

export const requireWorkloadsWorking: PlanGuard = (rollout, reconcile) => {
  if (rollout.rules.workloads !== 'Protect' || unfinishedOf(rollout).length === 0) return undefined
  const stalled = stalledWorkloads(rollout, reconcile)
  const overdue = [...stalled].filter(([, { held }]) => held === undefined).map(([id]) => id)
  const failing = failingOnUpgradedNodes(rollout, overdue, reconcile)
  if (failing.length === 0) {
    const [first] = [...stalled].toSorted(firstIf(([, { held }]) => held?.isFailing === true))
    return first && stallBlocker(first[0], reconcile, first[1])
  }
  const message = failingText(failing)
  const isDue =
    reconcile.timers.keepAndCheckElapsed('workloadsFailing', rollout.key, WORKLOADS_FAILING_MS) ||
    stalled.size > 0
  if (!isDue || isReadingStrandedPods(reconcile)) return blocker('WaitingForWorkload', message)
  noteFailing(failing, message, rollout, reconcile)
  return blocker('WorkloadsFailing', `${message}; ${ACCEPT_ADVICE}`)
}
