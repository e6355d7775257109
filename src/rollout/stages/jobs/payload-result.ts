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

/** The result of a pod whose payload has restarted the service and verified it. */
export const upgradedResultIn = (pods: readonly PodView[]): PayloadResult | undefined =>
  pods.find(
    ({ phase, payloadResult }) => phase === 'Succeeded' && payloadResult?.result === 'Upgraded',
  )?.payloadResult

export const refusalText = ({ result, message }: PayloadResult): string =>
  `the upgrade image reported ${result}: ${message}`

/**
 * Returns the name of the etcd snapshot that a prepare pod took; undefined if none was requested,
 * or `prepare` used another image.
 */
export const snapshotOf = (pods: readonly PodView[]): string | undefined =>
  pods.map(({ payloadResult: result }) => result?.snapshot).find((name) => name !== undefined)
