/** What a drain would do to pods and workloads, for commands that predict it. */
export { patchesInPlace } from '../reconcile/service-start.ts'
export {
  ANNOTATION_MIRROR_POD,
  controllerOf,
  daemonSetOf,
  filterPods,
  hasLocalStorage,
  podName,
} from '../stages/drain/filters.ts'
export { CORDON_TAINTS } from '../stages/drain/list-pods.ts'
export {
  budgetName,
  type EvictionObstacle,
  findEvictionObstacles,
  type FreedPods,
  isRunByOperator,
  managerOf,
  type ObstacleCause,
} from '../stages/drain/obstacles.ts'
export { applyRules } from '../stages/drain/rules.ts'
export {
  canRunPodsOf,
  isPatchedInPlace,
  keepsMinorVersion,
  runsOrInstallsBadRelease,
  skipsDrain,
} from '../stages/drain/skip.ts'
export { drainLimitMs } from '../stages/drain/time-limit.ts'
export { isDetachedPod, replicaSetOf, workloadOfPod, workloadText } from '../workloads/identity.ts'
export {
  hashSelectedBy,
  obstacleToReplacing,
  SERVICE_OBSTACLE,
} from '../workloads/replace-first.ts'
export { isAcceptedWorkload } from '../workloads/stalls.ts'
