/** Reports a pod that the scheduler cannot place on its node. */
import { type Blocker, blocker, type BlockerReason } from '../../../api/reasons/reasons.ts'
import { shortenLine } from '../../../base/log-excerpt.ts'
import { untoleratedTaints } from '../../../kube/objects/taints.ts'
import { tolerationsOf } from '../../../suc/pod.ts'
import type { NodeView, PodView } from '../../reconcile/cluster-state.ts'
import { diskPressureNote, hasDiskPressure } from '../../reconcile/disk-pressure.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { planOfPods } from '../../reconcile/unready.ts'

/** After a restart, a node keeps some taints for a moment. */
const PASSING_MS = 30_000

const MAX_CAUSE = 300

export interface PodsOnNode {
  /** Undefined when the Plan is gone. */
  readonly rollout: Rollout | undefined
  readonly node: NodeView
  readonly pods: readonly PodView[]
}

export const isUnschedulable = ({ node, waiting }: PodView): boolean =>
  node === '' && waiting?.reason === 'Unschedulable'

/**
 * Undefined unless one of the pods cannot be scheduled.
 *
 * @param usual the reason for as long as that may be part of a restart
 */
export function unscheduledBlocker(
  usual: BlockerReason,
  { rollout, node, pods }: PodsOnNode,
  { timers }: Reconcile,
): Blocker | undefined {
  const pod = pods.find((candidate) => isUnschedulable(candidate) && !candidate.deleting)
  if (pod === undefined || node.ready === 'Unknown') return undefined
  // Since Kubernetes 1.35, the scheduler's message no longer names the taints.
  const taints =
    rollout === undefined ? [] : untoleratedTaints(node.taints, tolerationsOf(planOfPods(rollout)))
  const keys = [...new Set(taints.map(({ key }) => key))]
  const cause = shortenLine(pod.waiting?.message ?? '', MAX_CAUSE).replace(/\.$/, '')
  const message =
    `pod ${pod.name} cannot be scheduled: ${cause}` +
    (keys.length === 0 ? '' : `; it does not tolerate ${shortenLine(keys.join(', '), MAX_CAUSE)}`) +
    diskPressureNote(node)
  const lasts =
    hasDiskPressure(node) ||
    (node.ready === 'True' && timers.keepAndCheckElapsed('podUnscheduled', pod.uid, PASSING_MS))
  const reason = keys.length > 0 ? 'UntoleratedTaint' : 'WaitingForPods'
  return blocker(lasts ? reason : usual, message, {
    blockedBy: `Pod/${pod.namespace}/${pod.name}`,
    endedBy: 'cluster',
  })
}
