/** A pod that crashes is Ready again after each restart, until its next crash. */
import type { WorkloadPod } from '../reconcile/workload.ts'

export const isCrashingPod = ({ condition }: WorkloadPod): boolean =>
  condition.is === 'Failing' || (condition.is === 'Ready' && condition.recentCrashes > 0)

/** For a workload that is known to crash, so that a restart is not taken for its recovery. */
export function failingBetweenCrashes(pod: WorkloadPod): WorkloadPod {
  if (pod.condition.is !== 'Ready' || !isCrashingPod(pod)) return pod
  return { ...pod, condition: { is: 'Failing', why: 'it keeps restarting' } }
}
