/** A pod that crashes is Ready again after each restart, until its next crash. */
import type { WorkloadPod } from '../reconcile/workload.ts'

/** One crash is common: many programs exit when an API server or their database restarts. */
export const isCrashingPod = ({ condition }: WorkloadPod): boolean =>
  condition.is === 'Failing' || (condition.is === 'Ready' && condition.recentCrashes > 1)

/** What counts in the baselines of drains and of the cluster's health. Any other was broken before. */
export const isWorkingPod = (pod: WorkloadPod): boolean =>
  pod.condition.is === 'Ready' && !isCrashingPod(pod)

/** For a workload that is known to crash, so that a restart is not taken for its recovery. */
export function failingBetweenCrashes(pod: WorkloadPod): WorkloadPod {
  if (pod.condition.is !== 'Ready' || !isCrashingPod(pod)) return pod
  return { ...pod, condition: { is: 'Failing', why: 'it keeps restarting' } }
}
