/** Builders of the Jobs that run before the cordon of node `a`. */
import type { PayloadResult } from '../../../../src/api/pods/payload-result.ts'
import { attemptMark } from '../../../../src/api/state/attempt.ts'
import type { PodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { aJob, aPlan, aPulled, aWork } from '../../../support/rollout/build.ts'
import { DROVER_IMAGE, type Setup, TIME } from '../one-reconcile.ts'

export const SUPERVISE = { supervise: 'Auto' }
export const WITH_SUPERVISION = {
  supervision: { state: 'Supervised', at: TIME, image: DROVER_IMAGE },
} as const
export const CANNOT_PULL = {
  waiting: { reason: 'ErrImagePull', message: 'not found' },
  cannotPull: true,
} as const

export const prepared = (more: Partial<PayloadResult> = {}): Partial<PodView> => ({
  phase: 'Succeeded',
  ranContainer: true,
  payloadResult: { drover: 1, result: 'Prepared', message: '', final: true, ...more },
})

/** The Job is complete if its pod has succeeded. */
export function jobWithPod(
  nameOf: (plan: string, node: string, hash: string) => string,
  pod: Partial<PodView>,
): Setup {
  const work = aWork(aPlan('p'))
  const job = aJob(nameOf('p', 'a', work.hash), 'a', {
    labels: { 'drover.io/node': 'a' },
    attempt: attemptMark(work),
    complete: pod.phase === 'Succeeded',
  })
  return {
    jobs: [job],
    pods: [aPulled('pod', 'a', { labels: {}, jobUID: job.uid, phase: 'Pending', ...pod })],
  }
}
