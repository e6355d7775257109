/** The decision and its guards, so that commands predict and explain what the controller does. */
export { decide } from '../decide.ts'
export {
  requestedStartGuards,
  VIEW_GUARDS,
  VIEW_GUARDS_WITHOUT_POLICY,
} from '../guards/all-guards.ts'
export {
  allowsCrdLoss,
  crdOverride,
  type CrdRisks,
  crdRisksOf,
  isCrdLossAllowed,
} from '../guards/bundled-crds.ts'
export { requireFailuresWithinLimits } from '../guards/drain-timeouts.ts'
export { earlierPlans, isAwaitedBy, type Ordered, planOfPrepare } from '../guards/earlier-plans.ts'
export { requireNoEtcdReset } from '../guards/etcd-restore.ts'
export {
  needsSnapshot,
  newestSnapshot,
  snapshotOverride,
  takesSnapshot,
} from '../guards/etcd-snapshot.ts'
export { drainTimeoutOf, isRetryDue, isRetryRequested } from '../guards/failures.ts'
export { checkNode, checkPlan, type NodeGuard, reasonGiven } from '../guards/guard.ts'
export {
  optionRisks,
  type OptionSeverity,
  type RiskReport,
  riskWarnings,
} from '../guards/known-risks.ts'
export {
  requireHostname,
  requireNodeNotOnHold,
  requireTaintsTolerated,
} from '../guards/node-eligibility.ts'
export {
  isCordonedByOthers,
  requireNotCordonedByOthers,
  requireNotManagedElsewhere,
} from '../guards/node-in-use.ts'
export {
  requireConcurrency,
  requireImageMatchesVersion,
  requireNotAborted,
  requireNotPaused,
} from '../guards/plan-eligibility.ts'
export { queueOf, type Retries } from '../guards/queue.ts'
export { requireEtcdQuorum, requireOtherControlPlanesReady } from '../guards/quorum.ts'
export { namesVersion, whyRestoreIsNeeded } from '../guards/rollback.ts'
export { isApiServerTooOld, isKubeletTooOld } from '../guards/skew.ts'
export {
  isAllowedStep,
  isOnlyMemberEver,
  joinedAhead,
  requireEtcdUpgradePath,
  requireVersionAllowed,
} from '../guards/versions.ts'
export { requireEarlierWavesDone, waveIndex, waveToApprove } from '../guards/waves.ts'
export { leadOf, openingsFor } from '../guards/windows.ts'
export { isInScope } from '../health/add-on-faults.ts'
export { componentsSummary } from '../health/cluster-health.ts'
export { idOf } from '../health/ids.ts'
export { staticPodsDown } from '../health/static-pods-down.ts'
export { channelOf, minorBehind } from '../plans/ask-channel.ts'
export { isBelow, isOvertaken } from '../plans/step-barrier.ts'
export { selectNodes } from '../plans/node-selector.ts'
export { startedVersion } from '../plans/peers.ts'
export { nodesAwaitingLabel } from '../plans/rancher-labels.ts'
export { readPlans, selectorError } from '../plans/read.ts'
export { revisionFactsOf, serverVersions } from '../plans/revision-facts.ts'
export { phaseIn } from '../plans/rollback.ts'
export { openRequest } from '../plans/start-request.ts'
export { isBelowMinor } from '../plans/stepping.ts'
export { isVerifiedByKubelet } from '../plans/target-version.ts'
export { allBlockers, reconcileWithPlans } from '../recheck.ts'
export { advanceNodes } from '../stages/advance-nodes.ts'
export { skipAlreadyDone } from '../stages/already-done.ts'
export { isPullError } from '../stages/jobs/check-verdict.ts'
export { requiredReadyMs } from '../stages/outcomes.ts'
export { isClaimStale } from '../stages/preflight.ts'
export { isStarted, type StartedUpgrade } from '../stages/stage.ts'
export { ENGINE_WARNING } from '../status/policy.ts'
export { expectsSupervision, knownObstacle, wantsSupervision } from '../supervision/obstacles.ts'
export { supervisionNoteText } from '../status/supervision.ts'
