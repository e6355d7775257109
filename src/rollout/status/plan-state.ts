/** Writes a Plan's state (annotation drover.io/rollout) when it has changed. */
import { LABEL_CONTROLLER, LABEL_NODE } from '../../api/names.ts'
import { fitPlanState, type PlanState } from '../../api/state/plan-state.ts'
import { offlineToStore } from '../guards/budget.ts'
import { etcdMembersToStore } from '../guards/etcd-restore.ts'
import { isForeignAndActive } from '../guards/node-in-use.ts'
import { restartToStore } from '../guards/restart.ts'
import { wavesToStore } from '../guards/waves.ts'
import { imagesToStore } from '../images/keep.ts'
import { probeToStore } from '../probe/plan-state.ts'
import { hasCordonOfSuc, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { Slots } from '../stages/stage.ts'
import { detachedToStore } from '../workloads/reattach.ts'
import { shortfallsToStore } from '../workloads/shortfalls.ts'
import { stallsToStore } from '../workloads/stalls.ts'
import { durationToStore, upgradesToStore } from './durations.ts'
import type { Assessment } from './health.ts'
import { missingRevisionToStore } from './missing-revisions.ts'
import { blockedToStore, withdrawnToStore } from './qualified.ts'
import { supervisionToStore } from './supervision.ts'

/** Longest time that a status waits while delivered notifications are recorded. */
const RECORDING_MS = 2_000

/**
 * Returns true when the status has to wait for this write. Before the first claim, the state
 * records which nodes were in `applying`, because SUC may have been upgrading them.
 */
export function persistPlanState(
  rollout: Rollout,
  slots: Slots,
  health: Assessment['changed'],
  delivered: Pick<PlanState, 'told' | 'announced'>,
  reconcile: Reconcile,
): boolean {
  if (rollout.stateError !== undefined) return false
  const base = rollout.newState ?? rollout.state
  const adopt = rollout.state.adopt ?? [
    ...new Set([...rollout.plan.status.applying, ...foreignHostnames(rollout, reconcile)]),
  ]
  const still = adopt.filter((hostname) => {
    const node = reconcile.nodeAt(hostname)
    if (!slots.kept.includes(hostname) || node === undefined) return false
    const record = recordOf(node)
    return (
      !hasCordonOfSuc(node, rollout) &&
      record.work?.plan !== rollout.key &&
      record.past?.[rollout.key] === undefined
    )
  })
  const parts = {
    waves: wavesToStore(rollout, reconcile),
    offline: offlineToStore(rollout, reconcile),
    durations: durationToStore(rollout, reconcile),
    upgrades: upgradesToStore(rollout, reconcile),
    workloads: stallsToStore(rollout, reconcile),
    shortfalls: shortfallsToStore(rollout, reconcile),
    detached: detachedToStore(rollout, reconcile),
    etcd: etcdMembersToStore(rollout, reconcile),
    blocked: blockedToStore(rollout),
    withdrawn: withdrawnToStore(rollout),
    supervision: supervisionToStore(rollout, reconcile),
    probe: probeToStore(rollout, reconcile),
    images: imagesToStore(rollout, reconcile),
    withoutImage: missingRevisionToStore(rollout, reconcile),
    restart: restartToStore(rollout, reconcile),
    gate: reconcile.notes(rollout.key).gate,
  }
  const changed = [
    ...Object.entries(parts).filter(([, part]) => part !== undefined),
    ...Object.entries(health),
  ]
  const same = changed.length === 0 && still.length === adopt.length
  const vital = rollout.newState !== undefined || rollout.state.adopt === undefined || !same
  const recorded = Object.entries(delivered).filter(([, part]) => part !== undefined)
  if (!vital && recorded.length === 0) return false
  const next = rollout.state.adopt === undefined ? [...adopt] : still
  // Released builds log this name.
  const about = `memory ${rollout.key}`
  const wanted = {
    ...base,
    adopt: next,
    ...Object.fromEntries([...changed, ...recorded]),
  }
  const state = fitPlanState(wanted, rollout.plan.metadata.annotations)
  reconcile.step(about, [
    { is: 'annotatePlan', plan: rollout.ref, resourceVersion: rollout.resourceVersion, state },
  ])
  // Both write the Plan, so one waits for the other. When the API server refuses this write, the
  // status has to say so.
  if (reconcile.cluster.observed.writeErrors.has(about)) return false
  // Recording notifications delays the status only briefly.
  return (
    vital ||
    reconcile.now.mono -
      reconcile.timers.keepAndGetStart('recordingNotifications', rollout.key).mono <
      RECORDING_MS
  )
}

/** Hostnames of nodes on which another controller's Job of this Plan is active. */
function foreignHostnames(rollout: Rollout, reconcile: Reconcile): string[] {
  return reconcile
    .jobsOf(rollout.key)
    .filter(
      (job) =>
        isForeignAndActive(job) && job.labels[LABEL_CONTROLLER] === reconcile.cluster.settings.name,
    )
    .flatMap((job) => reconcile.nodeNamed(job.labels[LABEL_NODE] ?? '')?.hostname ?? [])
}
