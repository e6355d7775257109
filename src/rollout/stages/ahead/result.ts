/** What the pod that has prepared a node ahead means for the node's check Job. */
import { helperPodState } from '../../helper-pods/state.ts'
import type { NodeView, PodView } from '../../reconcile/cluster-state.ts'
import { isServer } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Rollout } from '../../reconcile/rollout.ts'
import { skipsDrain } from '../drain/skip.ts'
import { findAheadPod } from './pod.ts'

/** From the pod's creation. The upgrade pod repeats all checks, but only after the cordon. */
export const RESULT_LASTS_MS = 300_000

/** A check Job would repeat the pod's work, so a claimed node waits this long for it. */
const AWAITED_MS = 120_000

export type AheadResult =
  | { readonly is: 'Running' | 'Passed'; readonly pod: PodView }
  /** Only a check Job can fail a node, or make it fall back to the stock script. */
  | { readonly is: 'Unusable' }

export const hasPassed = (pod: PodView): boolean => pod.payloadResult?.result === 'Prepared'

export const isRecent = (pod: PodView, { now }: Reconcile): boolean =>
  now.wall - pod.createdAt < RESULT_LASTS_MS

export function aheadResultOf(rollout: Rollout, node: NodeView, reconcile: Reconcile): AheadResult {
  const pod = findAheadPod(rollout, node, reconcile)
  if (pod === undefined || pod.deleting) return { is: 'Unusable' }
  if (
    isWorking(pod) &&
    !reconcile.timers.keepAndCheckElapsed('preparingAhead', pod.uid, AWAITED_MS)
  )
    return { is: 'Running', pod }
  return replacesCheckJob(pod, rollout, node, reconcile)
    ? { is: 'Passed', pod }
    : { is: 'Unusable' }
}

export function replacesCheckJob(
  pod: PodView,
  rollout: Rollout,
  node: NodeView,
  reconcile: Reconcile,
): boolean {
  if (!hasPassed(pod) || !isRecent(pod, reconcile)) return false
  // A server's backup is taken right before its upgrade. Labels may not show that it is a server.
  if (isServer(node) || pod.payloadResult?.needsBackup !== false) return false
  // A fault that has appeared since must not cost the applications a drain.
  return rollout.plan.spec.drain === undefined || skipsDrain(rollout, node, reconcile)
}

const isWorking = (pod: PodView): boolean =>
  pod.payloadResult === undefined && helperPodState(pod).is === 'Working'
