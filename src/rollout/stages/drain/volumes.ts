/**
 * Volumes of evicted pods may stay attached for a while. A node that stops then keeps the pods from
 * starting elsewhere, so the policy can ask to wait for them (`drain.volumeDetachTimeout`).
 */
import { type Blocker, blocker } from '../../../api/reasons.ts'
import { formatTime } from '../../../base/clock.ts'
import { upToFive, warnings } from '../../reconcile/events.ts'
import { claimOf, patchWork } from '../../reconcile/node.ts'
import type { Reconcile } from '../../reconcile/reconcile.ts'
import type { Visit } from '../stage.ts'

const POLL_MS = 5000

/**
 * What the drained node waits for: volumes that are still attached to it. Undefined when there are
 * none, when the time for them is over, or when the policy does not ask.
 */
export function attachedVolumes(
  { rollout, node, work }: Visit,
  reconcile: Reconcile,
): Blocker | undefined {
  const limitMs = rollout.rules.drain.volumeDetachMs
  if (limitMs === 0) return undefined
  const claim = claimOf(node, work)
  const since = reconcile.timers.since('drained', claim).mono
  const seen = reconcile.answer('attachments', node.name)
  const fresh = seen !== undefined && seen.at >= since ? seen : undefined
  reconcile.ask('attachments', node.name, fresh === undefined ? 0 : POLL_MS)
  if (work.drainedAt === undefined) {
    // Recorded, so that a new leader does not begin the time anew.
    reconcile.step(node.name, [
      patchWork(node, { ...work, drainedAt: formatTime(reconcile.now.wall) }),
    ])
  }
  if (work.drainedAt === undefined || fresh === undefined)
    return blocker(
      'VolumesAttached',
      `node ${node.name} is drained; the volumes attached to it are being read`,
    )
  if (!fresh.ok) {
    const reason = fresh.refused === true ? 'Refused' : 'VolumesAttached'
    return blocker(
      reason,
      `the volumes attached to node ${node.name} cannot be read: ${fresh.error}`,
    )
  }
  const volumes = fresh.value
  if (volumes.length === 0) return undefined
  const named = upToFive(volumes)
  const endMs = Date.parse(work.drainedAt) + limitMs
  if (reconcile.now.wall < endMs) {
    reconcile.wakeAtWall(endMs)
    const message = `node ${node.name} is drained, and volumes are still attached to it: ${named}; the upgrade goes on at ${formatTime(endMs)} at the latest`
    return blocker('VolumesAttached', message, { retryAt: endMs })
  }
  if (reconcile.timers.isNew('volumesLeft', claim)) {
    const message = `volumes are still attached after drain.volumeDetachTimeout, and the upgrade goes on: ${named}`
    reconcile.step(`attached ${node.name}`, warnings(node, rollout, 'VolumesAttached', message))
  }
  return undefined
}
