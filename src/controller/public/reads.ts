/** Lets commands read a cluster as the controller does. */
export { decideOnce } from '../decide-once.ts'
export { readInstalledChart } from '../gather/bundled-crds.ts'
export { isBundledChart } from '../gather/bundled.ts'
export {
  CHART_JOB_WORDS,
  chartsByReleases,
  type ObservedChart,
  type ReadCharts,
} from '../gather/chart-states.ts'
export { readCrdInventory } from '../gather/crd-inventory.ts'
export { drainPod } from '../gather/drain-pod.ts'
export { listSnapshots, SNAPSHOTS_PATH, snapshotView } from '../gather/etcd-snapshots.ts'
export { createLeaderCache, updateLeaderCache } from '../gather/leader-cache.ts'
export { workloadPod } from '../gather/workload-pod.ts'
export { presentWorkload } from '../gather/workload.ts'
export {
  ADD_ON_NAMESPACE,
  listWorkloads,
  WORKLOAD_KINDS,
  workloadFault,
} from '../gather/workloads.ts'
export { payloadImageIn } from '../watch/pod-images.ts'
export { STATIC_PODS, staticPodView } from '../watch/static-pods.ts'
export { jobView, namespaceView, nodeView, planView, podView } from '../watch/views.ts'
