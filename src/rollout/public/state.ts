/** What commands may know about nodes, Plans and their recorded rollouts. */
export { isDegradedByTarget } from '../health/blame.ts'
export { boundedText, isCurrentServer } from '../history/before.ts'
export {
  type ClusterRollout,
  clusterRolloutsOf,
  hasClusterRun,
  type RolloutPart,
} from '../history/cluster-rollouts.ts'
export type { AddOnFault } from '../reconcile/add-ons.ts'
export type {
  ClusterState,
  Fresh,
  Heartbeat,
  JobView,
  Moment,
  NodeView,
  PlanView,
  PodView,
  StaticPodView,
} from '../reconcile/cluster-state.ts'
export { componentDown } from '../reconcile/control-plane.ts'
export type { Action, Decision, Phase, PlanReport } from '../reconcile/decision.ts'
export { nodeCount, upToThree } from '../reconcile/events.ts'
export {
  claimKey,
  cordonIsOurs,
  isAvailable,
  isLabeledServer,
  isLinuxMachine,
  isServer,
  isTrustedApiServer,
  isTrustedEtcdMember,
  isVirtual,
  recordOf,
  runsRole,
  slotName,
  wasHarmedByRelease,
  workOn,
} from '../reconcile/node.ts'
export { isLongOffline } from '../reconcile/offline.ts'
export { isOrphaned } from '../reconcile/orphan.ts'
export {
  type Answer,
  type DrainPod,
  type DrainView,
  type EvictionTries,
  type KuredView,
  type Question,
  questionKey,
  type QuestionKind,
  type Questions,
  type SnapshotView,
} from '../reconcile/questions.ts'
export { createReconcile, type Reconcile } from '../reconcile/reconcile.ts'
export {
  goesBack,
  hasCompleteCondition,
  hasOutdatedLabel,
  isComplete,
  keyOfPlan,
  mayHaveRelease,
  releaseToUndo,
  type Rollout,
} from '../reconcile/rollout.ts'
export { wallOf } from '../reconcile/stamps.ts'
export { planOfPods, repairsUnready } from '../reconcile/unready.ts'
export type {
  PresentWorkload,
  WorkloadID,
  WorkloadPod,
  WorkloadView,
} from '../reconcile/workload.ts'
export { endedEntry, MAX_UPGRADES } from '../status/history.ts'
export {
  type VerdictCause,
  isAwaited,
  isIntended,
  reportedCauses,
  waitsOnPurpose,
} from '../verdict/causes.ts'
export {
  areNodesDone,
  isWorking,
  unfinishedPlans,
  type Verdict,
  verdictOfPlans,
  type VerdictState,
} from '../verdict/verdict.ts'
