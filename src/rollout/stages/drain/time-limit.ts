/** How long a drain may take. */
import type { JobSettings } from '../../../base/settings.ts'
import { drainTimeoutMs } from '../../../suc/drain.ts'
import { jobDeadlineSeconds } from '../../../suc/job.ts'
import type { Rollout } from '../../reconcile/rollout.ts'

/**
 * Returns the limit in milliseconds; undefined for none. A policy that sets `drain.timeout` or
 * `drain.onTimeout` gets exactly one timeout.
 *
 * Otherwise the Plan means what it means to SUC: `drain.timeout` ends one run of kubectl, and the
 * Job starts the next until it reaches its backoff limit or its deadline. Drover keeps evicting for
 * as long as these runs would take together, and for at least one timeout.
 */
export function drainLimitMs(
  { plan, rules }: Pick<Rollout, 'plan' | 'rules'>,
  job: JobSettings,
): number | undefined {
  const { timeoutMs, onTimeout } = rules.drain
  if (timeoutMs !== undefined) return timeoutMs === 0 ? undefined : timeoutMs
  const timeout = drainTimeoutMs(plan.spec.drain ?? {})
  if (timeout.is === 'Failed' || timeout.ms === undefined) return undefined
  if (onTimeout !== undefined) return timeout.ms
  const allRuns = (job.backoffLimit + 1) * timeout.ms + totalBackoffMs(job.backoffLimit)
  const deadline = (jobDeadlineSeconds(plan, job) ?? Number.POSITIVE_INFINITY) * 1000
  return Math.max(timeout.ms, Math.min(allRuns, deadline))
}

/**
 * The Job controller waits 10 seconds after a failed pod, and twice as long each time, up to 10
 * minutes (pkg/controller/job).
 */
function totalBackoffMs(retries: number): number {
  const doubling = Math.min(retries, 6)
  return 10_000 * (2 ** doubling - 1) + 600_000 * (retries - doubling)
}
