/**
 * A replacement can be Ready at first, and fail after its node is done. The health's report of all
 * workloads shows which to read, so no request is made while they work.
 */
import { WORKLOAD_ID } from '../../api/policy/workloads.ts'
import { newlyShortWorkloads } from '../health/not-returned.ts'
import { lastAddOnReport } from '../health/read-add-ons.ts'
import { storedRecord } from '../health/record.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { type Rollout, targetOf } from '../reconcile/rollout.ts'
import { patchesInPlace } from '../reconcile/service-start.ts'
import { isUpgradedByRequest } from '../reconcile/steps.ts'
import type { WorkloadID, WorkloadPod } from '../reconcile/workload.ts'
import { isCrashingPod } from './crashes.ts'
import { workloadPollMs } from './moves.ts'
import { isAcceptedWorkload } from './stalls.ts'
import { type Tally, tallyOf } from './tally.ts'

const POLL_MS = 30_000

/** Each costs up to four requests in every poll. */
const MAX_SUSPECTS = 20

export interface LateFailure {
  readonly id: WorkloadID
  /** How many pods would be Ready without it. */
  readonly ready: number
  readonly node: string
}

export function findLateFailures(rollout: Rollout, reconcile: Reconcile): readonly LateFailure[] {
  if (!rollout.kubernetesUpgrade) return []
  return suspects(rollout, reconcile).flatMap((id) => {
    reconcile.ask('workload', id, POLL_MS, {})
    const tally = tallyOf(id, reconcile)
    return (tally && lateFailureOf(tally, rollout, reconcile)) ?? []
  })
}

/** A workload lacks pods, and no request since that monotonic time has shown why. */
export function hasUnreadSuspects(rollout: Rollout, since: number, reconcile: Reconcile): boolean {
  const unread = suspects(rollout, reconcile).filter(
    (id) => (reconcile.answer('workload', id)?.at ?? Number.NEGATIVE_INFINITY) < since,
  )
  for (const id of unread) reconcile.ask('workload', id, workloadPollMs(0), {})
  return unread.length > 0
}

function suspects(rollout: Rollout, reconcile: Reconcile): readonly WorkloadID[] {
  const report = lastAddOnReport(reconcile)
  if (report === undefined) return []
  return newlyShortWorkloads(report, storedRecord(reconcile), reconcile)
    .map(({ kind, namespace = 'kube-system', name }) => `${kind}/${namespace}/${name}`)
    .filter((id) => WORKLOAD_ID.test(id) && !isAcceptedWorkload(id, rollout, reconcile))
    .slice(0, MAX_SUSPECTS)
}

/** Undefined if anything points to another cause: a new template, or a failure on an old node. */
function lateFailureOf(
  { id, pods, serving, crashingTemplateAt }: Tally,
  rollout: Rollout,
  reconcile: Reconcile,
): LateFailure | undefined {
  const { beganAt = 0 } = storedRecord(reconcile)
  // In place, the release comes to the pods that already run.
  const exposedSince = patchesInPlace(rollout, targetOf(rollout)) ? 0 : beganAt
  const isExposedToRelease = ({ node, createdAt }: WorkloadPod): boolean =>
    createdAt >= exposedSince && isUpgradedByRequest(rollout, reconcile.nodeNamed(node))
  const failing = pods.filter(isCrashingPod)
  const [first] = failing
  if (first === undefined || !failing.every(isExposedToRelease)) return undefined
  if (pods.some(({ replicaSet }) => replicaSet?.uid !== first.replicaSet?.uid)) return undefined
  if (crashingTemplateAt === undefined || crashingTemplateAt >= beganAt) return undefined
  return { id, ready: new Set([...serving, ...failing]).size, node: first.node }
}
