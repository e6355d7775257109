/**
 * Tracks which Jobs never started a container, and so changed nothing on their node. When a pod is
 * deleted, its kubelet terminates it and reports whether a container had started, even if the node
 * was unreachable for a while. The pod is gone a moment later, perhaps before the next reconcile.
 */
import type { PodView } from '../../rollout/reconcile/cluster-state.ts'

/** If a Job is dropped from the map, an operator has to retry its node. */
const MAX_JOBS = 1000

export interface UnstartedJobs {
  /** Records the last state of a pod that is gone. */
  sawLast(pod: PodView): void
  /** By the Job's UID: false when a container has started, or may have. */
  readonly all: ReadonlyMap<string, boolean>
}

export function createUnstartedJobs(): UnstartedJobs {
  const jobs = new Map<string, boolean>()
  return {
    all: jobs,
    sawLast({ jobUID, node, endedUnstarted }) {
      if (jobUID === undefined || node === '') return
      // False also for a pod that was deleted by force: its kubelet has reported nothing.
      const unstarted = endedUnstarted === true && jobs.get(jobUID) !== false
      jobs.delete(jobUID)
      jobs.set(jobUID, unstarted)
      const [oldest] = jobs.keys()
      if (jobs.size > MAX_JOBS && oldest !== undefined) jobs.delete(oldest)
    },
  }
}
