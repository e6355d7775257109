/** Limits the wait for the label by which Rancher adds a node to its upgrade Plans. */
import { LABEL_RANCHER_UPGRADE } from '../../api/names.ts'
import { blocker } from '../../api/reasons/reasons.ts'
import { upToFive } from '../../base/text.ts'
import { nodesAwaitingLabel } from '../plans/rancher-labels.ts'
import { unfinishedOf } from '../reconcile/rollout.ts'
import type { PlanGuard } from './guard.ts'

/** Rancher labels a node when its Node changes, which a kubelet causes every five minutes. */
const LABEL_WAIT_MS = 15 * 60_000

/** Applies only while the Plan has nothing else to do, so it delays no labeled node. */
export const requireLabeledByRancher: PlanGuard = (rollout, reconcile) => {
  const [first, ...others] = nodesAwaitingLabel(rollout, reconcile)
  if (first === undefined || unfinishedOf(rollout).length > 0) return undefined
  // A new leader and `drover explain` lack the timer.
  const isOverdue =
    rollout.plan.status.leadingHold?.reason === 'NotLabeledByRancher' ||
    reconcile.timers.keepAndCheckElapsed(
      'awaitingLabel',
      `${rollout.key} ${rollout.hash}`,
      LABEL_WAIT_MS,
    )
  if (!isOverdue) return undefined
  return blocker(
    'NotLabeledByRancher',
    `Rancher has not labeled ${upToFive([first, ...others])} for the upgrade; ` +
      'check that the nodes are Ready and that Rancher is connected, ' +
      `or add the label ${LABEL_RANCHER_UPGRADE}=true yourself`,
    { blockedBy: `Node//${first}` },
  )
}
