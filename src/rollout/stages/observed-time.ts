/** The time for which the payload has watched an upgraded node counts toward its Ready time. */
import type { StableRun } from '../../api/pods/payload-result.ts'
import { COMPONENTS } from '../../kube/objects/node-config.ts'
import { componentDown } from '../reconcile/control-plane.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { upgradedResultIn } from './jobs/payload-result.ts'
import type { StartedUpgrade } from './stage.ts'
import { changedVersion } from './verification-rules.ts'

/** Measures how long the API shows the node Ready, with its etcd and API server if it has them. */
export function watchReadiness(
  { node }: StartedUpgrade,
  subject: string,
  reconcile: Reconcile,
): void {
  if (node.ready === 'True' && componentDown(node, reconcile) === undefined)
    reconcile.timers.keepRunning('nodeReady', subject)
}

/**
 * How long the node had been healthy when its pods had ended. Zero unless the payload has verified
 * it: a script may restart the service until it ends. The Job need not be complete yet, which takes
 * a second, or a new controller manager's election. But a pod that is being deleted may be replaced.
 */
export function observedByPayloadMs(
  started: StartedUpgrade,
  subject: string,
  reconcile: Reconcile,
): number {
  const { work, job, pods } = started
  const verdict = upgradedResultIn(pods)
  if (verdict === undefined || !changedVersion(work)) return 0
  if (job?.complete !== true && pods.some(({ deleting }) => deleting)) return 0
  const { timers } = reconcile
  const podsEndedAt = timers.keepAndGetStart('verified', subject).mono
  const inApiMs = podsEndedAt - timers.keepAndGetStart('readyAtTarget', subject).mono
  const { stable } = verdict
  if (stable === undefined || !coversStaticPods(stable, started, reconcile)) return inApiMs
  // The API may show the last static pods only after the payload has watched them on the machine.
  const nodeReadyMs = podsEndedAt - timers.keepAndGetStart('nodeReady', subject).mono
  return Math.max(inApiMs, Math.min(stable.seconds * 1000, nodeReadyMs))
}

/** The payload has watched the containers that run now. Both times are from the node's clock. */
function coversStaticPods(
  { since, pods }: StableRun,
  { node }: StartedUpgrade,
  reconcile: Reconcile,
): boolean {
  return COMPONENTS.flatMap((component) => reconcile.staticPod(node.name, component) ?? []).every(
    (pod) => pods.includes(pod.component) && Date.parse(pod.startedAt) <= Date.parse(since),
  )
}
