/**
 * Remembers which Jobs have changed nothing on a node. When a pod is deleted, its kubelet ends it
 * and reports whether a container had started, also after the node was away. The pod is gone a
 * moment later, perhaps before the next pass.
 */
import type { PodView } from '../../rollout/reconcile/cluster-state.ts'

/** Jobs that are remembered. Losing one means that an operator has to retry. */
const MAX_JOBS = 1000

export interface Unstarted {
  /** Records the last state of a pod that is gone. */
  sawLast(pod: PodView): void
  /** By the Job's UID: false when a container has started, or may have. */
  readonly all: ReadonlyMap<string, boolean>
}

export function createUnstarted(): Unstarted {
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
