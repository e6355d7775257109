/**
 * Volumes of evicted pods may stay attached for a while. If the node stops during that time, the
 * pods cannot start elsewhere, so the policy can wait for the volumes
 * (`drain.volumeDetachTimeout`).
 */
import { type Blocker, blocker } from '../../../api/reasons/reasons.ts'
import { formatTime } from '../../../base/clock.ts'
import { upToFive } from '../../../base/text.ts'
import { warnings } from '../../reconcile/events.ts'
import { claimOf, patchWork } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { ClaimedNode } from '../stage.ts'

const POLL_MS = 5000

/**
 * Blocks while volumes are attached to the drained node, until the policy's timeout. Never blocks
 * if the policy sets none.
 */
export function requireVolumesDetached(
  { rollout, node, work }: ClaimedNode,
  reconcile: Reconcile,
): Blocker | undefined {
  const limitMs = rollout.rules.drain.volumeDetachMs
  if (limitMs === 0) return undefined
  const claim = claimOf(node, work)
  const since = reconcile.timers.keepAndGetStart('drained', claim).mono
  const seen = reconcile.answer('attachments', node.name)
  const fresh = seen !== undefined && seen.at >= since ? seen : undefined
  reconcile.ask('attachments', node.name, fresh === undefined ? 0 : POLL_MS)
  if (work.drainedAt === undefined) {
    // Recorded, so that a new leader does not restart the timeout.
    reconcile.step(node.name, [
      patchWork(node, { ...work, drainedAt: formatTime(reconcile.now.wall) }),
    ])
  }
  if (work.drainedAt === undefined || fresh === undefined)
    return blocker('VolumesAttached', `node ${node.name} is drained; checking for attached volumes`)
  if (fresh.is === 'Failed') {
    const reason = fresh.refused === true ? 'Refused' : 'VolumesAttached'
    return blocker(reason, `cannot list the volumes attached to node ${node.name}: ${fresh.error}`)
  }
  const volumes = fresh.value
  if (volumes.length === 0) return undefined
  const named = upToFive(volumes)
  const endMs = Date.parse(work.drainedAt) + limitMs
  if (reconcile.now.wall < endMs) {
    reconcile.wakeAtWall(endMs)
    const message =
      `waiting for volumes to detach from node ${node.name}: ${named}; ` +
      `the upgrade continues at ${formatTime(endMs)} at the latest`
    return blocker('VolumesAttached', message, { retryAt: endMs })
  }
  if (reconcile.timers.keepAndCheckNew('volumesLeft', claim)) {
    const message =
      'drain.volumeDetachTimeout has expired; ' +
      `continuing the upgrade even though these volumes are still attached: ${named}`
    reconcile.step(`attached ${node.name}`, warnings(node, rollout, 'VolumesAttached', message))
  }
  return undefined
}
