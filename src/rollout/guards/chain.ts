/**
 * Every reason why a node is not picked: all guards in the order in which they run, first those of
 * the Plan, then those of the node. To add one, write a function in this folder and list it here. A
 * node that passes them all still needs a free slot and its image (`admit` in `stages/`).
 */
import { earlierPlansDone } from './after.ts'
import { notBlocked } from './blocked.ts'
import { BUDGET_GUARDS } from './budget.ts'
import type { NodeGuard, PlanGuard } from './guard.ts'
import { kuredUnlocked } from './kured.ts'
import {
  hostname,
  jobNameFree,
  nodeHeld,
  notDeleting,
  ready,
  recordReadable,
  tolerated,
} from './node.ts'
import { noForeignJob, notBusy, notCordonedByOthers, notManagedElsewhere } from './others.ts'
import {
  aborted,
  concurrencySet,
  drainReadable,
  imageMatches,
  memoryReadable,
  namespaceHeld,
  notUninstalling,
  paused,
  policyInForce,
  readable,
  resolved,
  selectable,
  stepTaken,
  valid,
} from './plan.ts'
import { notStoppedByGate } from './policy-gates.ts'
import { etcdQuorum, oneServerAtATime, otherControlPlanesReady } from './quorum.ts'
import { requireNoEtcdReset } from './restore.ts'
import { snapshotTaken } from './snapshot.ts'
import { inCalendar, inWindow, leadFits } from './time.ts'
import { etcdPrepared, versionAllowed } from './versions.ts'
import { inWave } from './waves.ts'

export const PLAN_GUARDS: readonly PlanGuard[] = [
  readable,
  memoryReadable,
  policyInForce,
  valid,
  selectable,
  resolved,
  notUninstalling,
  namespaceHeld,
  paused,
  aborted,
  requireNoEtcdReset,
  imageMatches,
  drainReadable,
  concurrencySet,
  inWindow,
  inCalendar,
  leadFits,
  stepTaken,
  earlierPlansDone,
  notStoppedByGate,
  noForeignJob,
]

export const NODE_GUARDS: readonly NodeGuard[] = [
  recordReadable,
  nodeHeld,
  notDeleting,
  hostname,
  jobNameFree,
  notBusy,
  notBlocked,
  inWave,
  notManagedElsewhere,
  versionAllowed,
  etcdPrepared,
  ready,
  notCordonedByOthers,
  tolerated,
  oneServerAtATime,
  otherControlPlanesReady,
  etcdQuorum,
  snapshotTaken,
  kuredUnlocked,
  ...BUDGET_GUARDS,
]

/**
 * Guards of the Plan that run again, against fresh reads, when a claim is confirmed and right
 * before the upgrade Job starts.
 */
export const START_PLAN_GUARDS: readonly PlanGuard[] = [
  memoryReadable,
  policyInForce,
  valid,
  resolved,
  notUninstalling,
  namespaceHeld,
  paused,
  aborted,
  requireNoEtcdReset,
  imageMatches,
]

/** When one of these blocks, the Plan releases its nodes whose upgrade has not started. */
export const KEEP_PLAN_GUARDS: readonly PlanGuard[] = [
  notUninstalling,
  namespaceHeld,
  aborted,
  inWindow,
  inCalendar,
]
