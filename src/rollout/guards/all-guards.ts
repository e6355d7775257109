/**
 * Every reason why a node is not picked: all guards in the order in which they run, first those of
 * the Plan, then those of the node. To add one, write a function in this folder and list it here. A
 * node that passes them all still needs a free slot and its image (`admit` in `stages/`).
 */
import { BUDGET_GUARDS } from './budget.ts'
import { requireCrdsKept } from './bundled-crds.ts'
import { requireDrainRetryDue } from './drain-timeouts.ts'
import { requireEarlierPlansDone } from './earlier-plans.ts'
import { requireNoEtcdReset } from './etcd-restore.ts'
import { requireEtcdSnapshot } from './etcd-snapshot.ts'
import { requireNoFailedGate } from './gates.ts'
import type { NodeGuard, PlanGuard } from './guard.ts'
import { requireClusterHealthy } from './health.ts'
import { requireOptionsAccepted } from './known-risks.ts'
import { requireKuredUnlocked } from './kured.ts'
import { requireNetworkAfterCharts } from './network.ts'
import {
  requireHostname,
  requireJobNameFree,
  requireNodeNotOnHold,
  requireNotDeleting,
  requireReadableRecord,
  requireReady,
  requireTaintsTolerated,
} from './node-eligibility.ts'
import {
  requireNoForeignJob,
  requireNotBusy,
  requireNotCordonedByOthers,
  requireNotManagedElsewhere,
} from './node-in-use.ts'
import {
  requireConcurrency,
  requireImageMatchesVersion,
  requireNamespaceNotOnHold,
  requireNextStepReady,
  requireNotAborted,
  requireNotDisabledByRancher,
  requireNotPaused,
  requireNotUninstalling,
  requireReadableCluster,
  requireReadableState,
  requireResolved,
  requireUsablePolicy,
  requireValid,
  requireValidDrainTimeout,
  requireValidSelector,
} from './plan-eligibility.ts'
import {
  requireEtcdQuorum,
  requireOneServerAtATime,
  requireOtherControlPlanesReady,
} from './quorum.ts'
import { requireLabeledByRancher } from './rancher-labels.ts'
import {
  requireReleaseConfirmed,
  requireReleaseNotBlocked,
  requireReleaseNotWithdrawn,
  requireReleaseOldEnough,
} from './release.ts'
import {
  requireNoAbandonedRestart,
  requireRestartVerified,
  requireServersRestarted,
} from './restart.ts'
import { requireKnownRollbackTarget } from './rollback.ts'
import { requireSupervisable } from './supervision.ts'
import { requireEtcdUpgradePath, requireVersionAllowed } from './versions.ts'
import { requireEarlierWavesDone } from './waves.ts'
import { requireCalendarOpen, requireEnoughWindowLeft, requireWindowOpen } from './windows.ts'
import { requireWorkloadsWorking } from './workloads.ts'

export const PLAN_GUARDS: readonly PlanGuard[] = [
  requireReadableCluster,
  requireReadableState,
  requireUsablePolicy,
  requireValid,
  requireValidSelector,
  requireNotDisabledByRancher,
  requireResolved,
  requireNotUninstalling,
  requireNamespaceNotOnHold,
  requireNotPaused,
  requireNotAborted,
  requireReleaseNotWithdrawn,
  requireReleaseNotBlocked,
  requireKnownRollbackTarget,
  requireNoAbandonedRestart,
  requireLabeledByRancher,
  requireNoEtcdReset,
  requireImageMatchesVersion,
  requireValidDrainTimeout,
  requireConcurrency,
  requireReleaseOldEnough,
  requireWindowOpen,
  requireCalendarOpen,
  requireEnoughWindowLeft,
  requireNextStepReady,
  requireEarlierPlansDone,
  requireRestartVerified,
  requireWorkloadsWorking,
  requireClusterHealthy,
  requireNetworkAfterCharts,
  requireNoFailedGate,
  requireNoForeignJob,
  requireReleaseConfirmed,
]

export const NODE_GUARDS: readonly NodeGuard[] = [
  requireReadableRecord,
  requireNodeNotOnHold,
  requireNotDeleting,
  requireHostname,
  requireJobNameFree,
  requireNotBusy,
  requireDrainRetryDue,
  requireEarlierWavesDone,
  requireNotManagedElsewhere,
  requireServersRestarted,
  requireVersionAllowed,
  requireEtcdUpgradePath,
  requireOptionsAccepted,
  requireCrdsKept,
  requireSupervisable,
  requireReady,
  requireNotCordonedByOthers,
  requireTaintsTolerated,
  requireOneServerAtATime,
  requireOtherControlPlanesReady,
  requireEtcdQuorum,
  requireEtcdSnapshot,
  requireKuredUnlocked,
  ...BUDGET_GUARDS,
]

/** A node is prepared ahead only if these pass. The others mostly wait for nodes in progress. */
export const AHEAD_GUARDS: readonly NodeGuard[] = [
  requireReadableRecord,
  requireNodeNotOnHold,
  requireNotDeleting,
  requireHostname,
  requireNotBusy,
  requireDrainRetryDue,
  requireEarlierWavesDone,
  requireNotManagedElsewhere,
  requireVersionAllowed,
  requireEtcdUpgradePath,
  requireOptionsAccepted,
  requireCrdsKept,
  requireReady,
  requireNotCordonedByOthers,
  requireTaintsTolerated,
]

/**
 * Guards of the Plan that run again, against fresh reads, when a claim is confirmed and right
 * before the upgrade Job starts.
 */
export const START_PLAN_GUARDS: readonly PlanGuard[] = [
  requireReadableState,
  requireUsablePolicy,
  requireValid,
  requireResolved,
  requireNotUninstalling,
  requireNamespaceNotOnHold,
  requireNotPaused,
  requireNotAborted,
  requireReleaseNotWithdrawn,
  requireReleaseNotBlocked,
  requireNoEtcdReset,
  requireImageMatchesVersion,
]

/** When one of these blocks, the Plan releases its nodes whose upgrade has not started. */
export const KEEP_PLAN_GUARDS: readonly PlanGuard[] = [
  requireNotUninstalling,
  requireNamespaceNotOnHold,
  requireNotAborted,
  requireReleaseNotWithdrawn,
  requireReleaseNotBlocked,
  requireWindowOpen,
  requireCalendarOpen,
]

/** Those of VIEW_GUARDS that do not depend on the RolloutPolicy. */
export const VIEW_GUARDS_WITHOUT_POLICY: readonly NodeGuard[] = [
  requireReadableRecord,
  requireNodeNotOnHold,
  requireNotDeleting,
  requireHostname,
  requireNotBusy,
  requireReady,
  requireTaintsTolerated,
]

/** Commands run these to show why a node is skipped. They cover each `FromNode` reason. */
export const VIEW_GUARDS: readonly NodeGuard[] = [
  ...VIEW_GUARDS_WITHOUT_POLICY,
  requireDrainRetryDue,
  requireNotManagedElsewhere,
  requireVersionAllowed,
  requireEtcdUpgradePath,
  requireNotCordonedByOthers,
]

/** These run ahead of time for a release that waits. They cover each `Refused` reason. */
export const refusalGuards = (hasSteps: boolean): readonly NodeGuard[] => [
  // Steps avoid what these refuse.
  ...(hasSteps ? [] : [requireVersionAllowed, requireEtcdUpgradePath]),
  requireOptionsAccepted,
]

interface RequestedStart {
  /** The requested version is the one that the Plan has taken. */
  readonly isTarget: boolean
  readonly canReadPolicies: boolean
}

/** `drover start` runs these to say what will still block the Plan. See `FromPlan` in the traits. */
export const requestedStartGuards = ({
  isTarget,
  canReadPolicies,
}: RequestedStart): readonly PlanGuard[] => [
  requireNotPaused,
  // Another version is another rollout.
  ...(isTarget ? [requireNotAborted] : []),
  ...(canReadPolicies ? [requireUsablePolicy] : []),
  requireConcurrency,
  requireWindowOpen,
  requireCalendarOpen,
  requireEnoughWindowLeft,
]
