/**
 * K3s runs one CoreDNS pod with `maxUnavailable: 1` (k3s, manifests/coredns.yaml), so a server that
 * applies another image stops that pod before the new one starts. A detached pod is out of the
 * update's reach, and answers until the node is back in service.
 */
import { blocker } from '../../api/reasons/reasons.ts'
import { parseVersion, runsExactly } from '../../api/releases/version.ts'
import { claimOf, isTrustedApiServer, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { WorkloadPod } from '../reconcile/workload.ts'
import { detachPods } from '../workloads/detach.ts'
import { recordMoves, workloadPollMs } from '../workloads/moves.ts'
import { uidOfPod } from '../workloads/pace.ts'
import { keepDetached } from '../workloads/reattach.ts'
import { obstacleToReplacing } from '../workloads/replace-first.ts'
import { isAcceptedWorkload } from '../workloads/stalls.ts'
import { isPodServing, tallyOf } from '../workloads/tally.ts'
import { runsOrInstallsBadRelease } from './drain/skip.ts'
import { type ClaimedNode, inPhase, type Stage, type StartedUpgrade } from './stage.ts'

const CORE_DNS = 'Deployment/kube-system/coredns'

/** The upgrade starts without a spare after this long. */
const GIVE_UP_MS = 30_000

const POD_POLL_MS = 5_000

export const requireSpareDNS: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  const { timers } = reconcile
  if (rollout.rules.workloads !== 'Protect' || !mayChangeManifests(visit, reconcile))
    return undefined
  if (isAcceptedWorkload(CORE_DNS, rollout, reconcile) || mayLandOnBadRelease(visit, reconcile))
    return undefined
  keepDetached(CORE_DNS, reconcile)
  if (timers.keepAndCheckElapsed('sparingDNS', claimOf(node, work), GIVE_UP_MS)) return undefined
  const since = timers.keepAndGetStart('sparingDNS', claimOf(node, work)).mono
  const waiting = inPhase(
    'Preflight',
    blocker(
      'WaitingForWorkload',
      'setting a CoreDNS pod aside, in case the release updates CoreDNS',
    ),
  )
  const answer = reconcile.ask('workload', CORE_DNS, workloadPollMs(0), {})
  if (answer?.is !== 'Ok' || answer.at < since) return waiting
  const tally = tallyOf(CORE_DNS, reconcile)
  if (tally?.isAddOn !== true || tally.desired !== 1 || tally.surgeObstacle !== undefined)
    return undefined
  const [pod] = tally.serving
  const hasSpare = tally.pods.some((other) => other.isDetached && isPodServing(other, reconcile))
  if (hasSpare || pod === undefined) return undefined
  const detaching = detachingOf(pod, reconcile)
  if (detaching === 'Refused') return undefined
  if (detaching === 'Unknown') return waiting
  if (work.moved?.ready[CORE_DNS] === undefined) recordMoves(visit, { [CORE_DNS]: 1 }, reconcile)
  else detachPods(node, [{ tally, pod }], reconcile)
  return waiting
}

/** The server has applied its manifests by the time that it is verified. */
export const keepSpareDNS: Stage<StartedUpgrade> = ({ node, work }, reconcile) => {
  if (work.provenAt === undefined && recordOf(node).detached?.includes(CORE_DNS) === true)
    keepDetached(CORE_DNS, reconcile)
  return undefined
}

/** The same rules as in a drain: a budget may say that the pod is not to be touched. */
function detachingOf(
  { node, uid }: WorkloadPod,
  reconcile: Reconcile,
): 'Allowed' | 'Refused' | 'Unknown' {
  const view = reconcile.ask('drain', node, POD_POLL_MS)
  const budgets = reconcile.ask('budgets', 'all', POD_POLL_MS)
  if (view?.is !== 'Ok' || budgets?.is !== 'Ok') return 'Unknown'
  const pod = view.value.pods.find((candidate) => uidOfPod(candidate) === uid)
  if (pod === undefined) return 'Unknown'
  return obstacleToReplacing(pod, undefined, budgets.value) === undefined ? 'Allowed' : 'Refused'
}

/** Each server applies its manifests when it starts. In a rollback, others may never have changed. */
function mayChangeManifests({ rollout, node }: ClaimedNode, { servers }: Reconcile): boolean {
  const { kubernetesUpgrade, operation, version } = rollout
  if (!isTrustedApiServer(node)) return false
  if (parseVersion(node.kubeletVersion)?.distribution !== 'k3s') return false
  const running = servers.filter(isTrustedApiServer).map(({ kubeletVersion }) => kubeletVersion)
  if (!operation.changesSoftware) return running.some((other) => other !== node.kubeletVersion)
  if (!kubernetesUpgrade) return false
  return operation.repairs || !running.some((other) => runsExactly(other, version))
}

/** The second pod would take half of the queries there, even if the rollback leaves CoreDNS alone. */
function mayLandOnBadRelease({ rollout, node }: ClaimedNode, { cluster }: Reconcile): boolean {
  const step = rollout.rollingBack
  if (step === undefined) return false
  return cluster.nodes.some(
    (other) => other !== node && !other.unschedulable && runsOrInstallsBadRelease(other, step),
  )
}
