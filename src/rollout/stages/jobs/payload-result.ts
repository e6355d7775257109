/**
 * The result that Drover's own payload reports, so that a refusal or a rollback is known before the
 * Job has used up its attempts.
 */
import type { PayloadResult } from '../../../api/pods/payload-result.ts'
import type { PodView } from '../../reconcile/cluster-state.ts'

const SUCCESSES = ['Upgraded', 'AlreadyThere', 'Prepared', 'Restarted']

/**
 * Why the attempt failed, if further pods of the Job cannot change it. `AlreadyTried` only refers
 * to the result of an earlier pod.
 */
export function finalRefusal(pods: readonly PodView[]): PayloadResult | undefined {
  const results = [...pods]
    .sort((a, b) => b.createdAt - a.createdAt)
    .map(({ payloadResult: result }) => result)
  const refusals = results.filter(
    (result): result is PayloadResult =>
      result !== undefined && result.final && !SUCCESSES.includes(result.result),
  )
  return refusals.find(({ result }) => result !== 'AlreadyTried') ?? refusals[0]
}

/**
 * The kubelet reports the phase about a second after the container's end. Only the payload's verdict
 * counts that early, and not in a pod that is being deleted, which its Job may count as failed.
 */
export function hasPodSucceeded(pod: PodView): boolean {
  if (pod.phase !== 'Running') return pod.phase === 'Succeeded'
  if (pod.deleting || pod.exit !== undefined) return false
  return pod.payloadImage !== undefined && pod.payloadResult?.result === 'Upgraded'
}

/** The result of a pod whose payload has restarted the service and verified it. */
export const upgradedResultIn = (pods: readonly PodView[]): PayloadResult | undefined =>
  pods.find((pod) => hasPodSucceeded(pod) && pod.payloadResult?.result === 'Upgraded')
    ?.payloadResult

export const refusalText = ({ result, message }: PayloadResult): string =>
  `the upgrade image reported ${result}: ${message}`

/**
 * Returns the name of the etcd snapshot that a prepare pod took; undefined if none was requested,
 * or `prepare` used another image.
 */
export const snapshotOf = (pods: readonly PodView[]): string | undefined =>
  pods.map(({ payloadResult: result }) => result?.snapshot).find((name) => name !== undefined)
