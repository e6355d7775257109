/** The time for which the payload has watched an upgraded node counts toward its Ready time. */
import type { Reconcile } from '../reconcile/reconcile.ts'
import { upgradedResultIn } from './jobs/payload-result.ts'
import type { StartedUpgrade } from './stage.ts'
import { changedVersion } from './verification-rules.ts'

/** Monotonic times since which the API has shown this without a break. */
export interface ReadyTimes {
  readonly node: number
  readonly withStaticPods: number
  /** They were all Ready at the target before, and then something was not. */
  readonly hasRelapsed: boolean
}

/** Call it in every reconcile in which the node and its static pods are Ready at the target. */
export function readyTimesOf(subject: string, { timers }: Reconcile): ReadyTimes {
  const withStaticPods = timers.since('readyAtTarget', subject).mono
  return {
    node: timers.since('nodeReady', subject).mono,
    withStaticPods,
    hasRelapsed: timers.since('firstReadyAtTarget', subject).mono < withStaticPods,
  }
}

/**
 * How long the node had been healthy when its pods had ended. Zero unless the payload has verified
 * it: a script may restart the service until it ends. A Job that is not complete yet would be
 * removed with its log.
 */
export function observedByPayloadMs(
  { work, job, pods }: StartedUpgrade,
  ready: ReadyTimes,
  podsEndedAt: number,
): number {
  const verdict = upgradedResultIn(pods)
  if (verdict === undefined || job?.complete !== true || !changedVersion(work)) return 0
  const inApiMs = podsEndedAt - ready.withStaticPods
  if (ready.hasRelapsed) return inApiMs
  // The API may show the new static pods a minute after the payload has seen them on the machine.
  const onMachineMs = Math.min((verdict.stableSeconds ?? 0) * 1000, podsEndedAt - ready.node)
  return Math.max(inApiMs, onMachineMs)
}
