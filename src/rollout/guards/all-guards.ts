/**
 * Every reason why a node is not picked: all guards in the order in which they run, first those of
 * the Plan, then those of the node. To add one, write a function in this folder and give it a row.
 * A node that passes them all still needs a free slot and its image (`admit` in `stages/`).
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
import {
  requireLastStepEnded,
  requireLastStepObserved,
  requireLastStepUndamaged,
} from './last-step.ts'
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

interface PlanRow {
  readonly guard: PlanGuard
  /** It runs again, against fresh reads, right before the upgrade Job starts. */
  readonly start: boolean
  /** It must pass for the Plan to keep the claimed nodes whose upgrade has not started. */
  readonly keep: boolean
  /**
   * When `drover start` runs it, to say what will still block the Plan: see `RequestedStart`.
   * A reason with the trait `FromPlan` needs this.
   */
  readonly request: 'Always' | 'SameTarget' | 'WithPolicy' | 'Never'
}

/** Every guard of a node runs again before its upgrade Job starts. */
interface NodeRow {
  readonly guard: NodeGuard
  /** It must pass before the node is prepared ahead. Not if it waits for nodes in progress. */
  readonly ahead: boolean
  /**
   * When commands run it, to show why a node is skipped: `WithPolicy` if it depends on the
   * RolloutPolicy. A reason with the trait `FromNode` needs this.
   */
  readonly view: 'Always' | 'WithPolicy' | 'Never'
  /**
   * When it runs for a release that still waits: `WithoutSteps` if steps avoid what it refuses.
   * A reason with the trait `Refused` needs this.
   */
  readonly early: 'Always' | 'WithoutSteps' | 'Never'
}

const GUARDS: { readonly plan: readonly PlanRow[]; readonly node: readonly NodeRow[] } = {
  plan: [
    { guard: requireReadableCluster, start: false, keep: false, request: 'Never' },
    { guard: requireReadableState, start: true, keep: false, request: 'Never' },
    { guard: requireUsablePolicy, start: true, keep: false, request: 'WithPolicy' },
    { guard: requireValid, start: true, keep: false, request: 'Never' },
    { guard: requireValidSelector, start: false, keep: false, request: 'Never' },
    { guard: requireNotDisabledByRancher, start: false, keep: false, request: 'Never' },
    { guard: requireResolved, start: true, keep: false, request: 'Never' },
    { guard: requireNotUninstalling, start: true, keep: true, request: 'Never' },
    { guard: requireNamespaceNotOnHold, start: true, keep: true, request: 'Never' },
    { guard: requireNotPaused, start: true, keep: false, request: 'Always' },
    { guard: requireNotAborted, start: true, keep: true, request: 'SameTarget' },
    { guard: requireReleaseNotWithdrawn, start: true, keep: true, request: 'Never' },
    { guard: requireReleaseNotBlocked, start: true, keep: true, request: 'Never' },
    { guard: requireKnownRollbackTarget, start: false, keep: false, request: 'Never' },
    { guard: requireNoAbandonedRestart, start: false, keep: false, request: 'Never' },
    { guard: requireLabeledByRancher, start: false, keep: false, request: 'Never' },
    { guard: requireNoEtcdReset, start: true, keep: false, request: 'Never' },
    { guard: requireImageMatchesVersion, start: true, keep: false, request: 'Never' },
    { guard: requireValidDrainTimeout, start: false, keep: false, request: 'Never' },
    { guard: requireConcurrency, start: false, keep: false, request: 'Always' },
    { guard: requireReleaseOldEnough, start: false, keep: false, request: 'Never' },
    { guard: requireWindowOpen, start: false, keep: true, request: 'Always' },
    { guard: requireCalendarOpen, start: false, keep: true, request: 'Always' },
    { guard: requireEnoughWindowLeft, start: false, keep: false, request: 'Always' },
    { guard: requireNextStepReady, start: false, keep: false, request: 'Never' },
    { guard: requireLastStepEnded, start: true, keep: true, request: 'Never' },
    { guard: requireEarlierPlansDone, start: false, keep: false, request: 'Never' },
    { guard: requireRestartVerified, start: false, keep: false, request: 'Never' },
    { guard: requireWorkloadsWorking, start: false, keep: false, request: 'Never' },
    { guard: requireClusterHealthy, start: false, keep: false, request: 'Never' },
    { guard: requireLastStepObserved, start: false, keep: false, request: 'Never' },
    { guard: requireNetworkAfterCharts, start: false, keep: false, request: 'Never' },
    { guard: requireNoFailedGate, start: false, keep: false, request: 'Never' },
    { guard: requireNoForeignJob, start: false, keep: false, request: 'Never' },
    { guard: requireReleaseConfirmed, start: false, keep: false, request: 'Never' },
  ],
  node: [
    { guard: requireReadableRecord, ahead: true, view: 'Always', early: 'Never' },
    { guard: requireNodeNotOnHold, ahead: true, view: 'Always', early: 'Never' },
    { guard: requireNotDeleting, ahead: true, view: 'Always', early: 'Never' },
    { guard: requireHostname, ahead: true, view: 'Always', early: 'Never' },
    { guard: requireJobNameFree, ahead: false, view: 'Never', early: 'Never' },
    { guard: requireNotBusy, ahead: true, view: 'Always', early: 'Never' },
    { guard: requireDrainRetryDue, ahead: true, view: 'WithPolicy', early: 'Never' },
    { guard: requireEarlierWavesDone, ahead: true, view: 'Never', early: 'Never' },
    { guard: requireNotManagedElsewhere, ahead: true, view: 'WithPolicy', early: 'Never' },
    { guard: requireServersRestarted, ahead: false, view: 'Never', early: 'Never' },
    { guard: requireVersionAllowed, ahead: true, view: 'WithPolicy', early: 'WithoutSteps' },
    { guard: requireEtcdUpgradePath, ahead: true, view: 'WithPolicy', early: 'WithoutSteps' },
    { guard: requireOptionsAccepted, ahead: true, view: 'Never', early: 'Always' },
    { guard: requireCrdsKept, ahead: true, view: 'Never', early: 'Never' },
    { guard: requireSupervisable, ahead: false, view: 'Never', early: 'Never' },
    { guard: requireReady, ahead: true, view: 'Always', early: 'Never' },
    { guard: requireNotCordonedByOthers, ahead: true, view: 'WithPolicy', early: 'Never' },
    { guard: requireTaintsTolerated, ahead: true, view: 'Always', early: 'Never' },
    { guard: requireOneServerAtATime, ahead: false, view: 'Never', early: 'Never' },
    { guard: requireOtherControlPlanesReady, ahead: false, view: 'Never', early: 'Never' },
    { guard: requireEtcdQuorum, ahead: false, view: 'Never', early: 'Never' },
    { guard: requireEtcdSnapshot, ahead: false, view: 'Never', early: 'Never' },
    { guard: requireKuredUnlocked, ahead: false, view: 'Never', early: 'Never' },
    ...BUDGET_GUARDS.map(
      (guard): NodeRow => ({ guard, ahead: false, view: 'Never', early: 'Never' }),
    ),
  ],
}

const planGuards = (applies: (row: PlanRow) => boolean): readonly PlanGuard[] =>
  GUARDS.plan.filter(applies).map(({ guard }) => guard)

const nodeGuards = (applies: (row: NodeRow) => boolean): readonly NodeGuard[] =>
  GUARDS.node.filter(applies).map(({ guard }) => guard)

export const PLAN_GUARDS = planGuards(() => true)
export const START_PLAN_GUARDS: readonly PlanGuard[] = [
  ...planGuards(({ start }) => start),
  // It has no row, because it only repeats two of them for the first server of a step.
  requireLastStepUndamaged,
]
export const KEEP_PLAN_GUARDS = planGuards(({ keep }) => keep)

export const NODE_GUARDS = nodeGuards(() => true)
export const AHEAD_GUARDS = nodeGuards(({ ahead }) => ahead)
export const VIEW_GUARDS_WITHOUT_POLICY = nodeGuards(({ view }) => view === 'Always')
export const VIEW_GUARDS: readonly NodeGuard[] = [
  ...VIEW_GUARDS_WITHOUT_POLICY,
  ...nodeGuards(({ view }) => view === 'WithPolicy'),
]

export function refusalGuards(hasSteps: boolean): readonly NodeGuard[] {
  const runs = { Always: true, WithoutSteps: !hasSteps, Never: false }
  return nodeGuards(({ early }) => runs[early])
}

interface RequestedStart {
  /** The requested version is the one that the Plan has taken. Another is another rollout. */
  readonly isTarget: boolean
  readonly canReadPolicies: boolean
}

export function requestedStartGuards(start: RequestedStart): readonly PlanGuard[] {
  const { isTarget, canReadPolicies } = start
  const runs = { Always: true, SameTarget: isTarget, WithPolicy: canReadPolicies, Never: false }
  return planGuards(({ request }) => runs[request])
}
