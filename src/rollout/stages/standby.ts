/**
 * If the payload's pod ends without a result, its standby continues on the machine, and may still
 * roll a Ready node back. The Job's next pod reports the verdict. If no such pod can run, only time
 * shows that the standby has accepted the release.
 */
import { DEFAULT_TIMEOUT_MS } from '../../api/policy/supervision.ts'
import { parseDuration } from '../../kube/objects/duration.ts'
import type { StartedUpgrade } from './stage.ts'
import { changedVersion } from './verification-rules.ts'

/** To put the old binary back and stop the service. */
const ROLLBACK_MS = 60_000

/** How long a node that looks healthy may still be rolled back. Zero once there is a verdict. */
export function pendingStandbyMs(started: StartedUpgrade): number {
  const { work, job, pods } = started
  const hasPayload =
    work.supervision?.state === 'Supervised' ||
    pods.some(({ payloadImage }) => payloadImage !== undefined)
  const hasVerdict =
    job?.complete === true ||
    pods.some(({ phase, payloadResult }) => phase === 'Succeeded' || payloadResult?.final === true)
  if (!hasPayload || hasVerdict || !changedVersion(work)) return 0
  return payloadTimeoutMs(started) + ROLLBACK_MS
}

function payloadTimeoutMs({ rollout }: StartedUpgrade): number {
  const { args = [], envs = [] } = rollout?.plan.spec.upgrade ?? {}
  const words = args.flatMap((word) => word.split('='))
  const flag = words.lastIndexOf('--timeout')
  const variable = envs.findLast(({ name }) => name === 'DROVER_PAYLOAD_TIMEOUT')
  const duration = parseDuration((flag === -1 ? variable?.value : words[flag + 1]) ?? '')
  return duration.is === 'Ok' ? Number(duration.ns / 1_000_000n) : DEFAULT_TIMEOUT_MS
}
