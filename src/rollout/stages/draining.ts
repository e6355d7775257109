/**
 * Draining: the pods of the cordoned node are evicted, and the volumes of those that are gone are
 * detached.
 */
import { policyInForce } from '../guards/plan.ts'
import { drainNode } from './drain/evict.ts'
import { DRAIN_SKIPPED, skipsDrain } from './drain/needed.ts'
import { attachedVolumes } from './drain/volumes.ts'
import { nodeEvent, warnings } from '../reconcile/events.ts'
import { claimOf, hasCordonOfClaim, recordOf } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { fail, giveBackUndrained } from './endings.ts'
import { inPhase, hasOwnJob, type Stage, type NodeProgress, type Visit } from './stage.ts'

/**
 * Takes a skipped drain out of the record when an edit of the Plan or its policy no longer allows
 * it.
 */
export const drainRestored: Stage<Visit> = (visit, reconcile) => {
  const { drainSkipped, ...work } = visit.work
  if (drainSkipped === true && !skipsDrain(visit.rollout, visit.node, reconcile)) visit.work = work
  return undefined
}

export const drained: Stage<Visit> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  if (rollout.plan.spec.drain === undefined) return undefined
  const claim = claimOf(node, work)
  if (work.drainSkipped === true) {
    const message = `the node is cordoned but ${DRAIN_SKIPPED}`
    if (reconcile.timers.isNew('drainSkipped', claim))
      reconcile.step(`undrained ${node.name}`, [
        nodeEvent(node, rollout.key, 'Normal', 'DrainSkipped', message),
      ])
    return undefined
  }
  // Its rules say which pods stay, and which may come to their own end.
  const problem = policyInForce(rollout, reconcile)
  if (problem !== undefined) return inPhase('Draining', problem)
  const since = reconcile.timers.since('draining', claim).mono
  // A node that failed before is cordoned from the beginning, and hooks or `prepare` may take
  // longer than the drain's timeout.
  const { claimedAt, hookedAt = claimedAt, preparedAt = claimedAt } = work
  const cordonedAt = hasCordonOfClaim(node, work) ? recordOf(node).cordon?.at : undefined
  const startedAtMs = Math.max(
    ...[cordonedAt ?? claimedAt, hookedAt, preparedAt].map((time) => Date.parse(time)),
  )
  const drain = drainNode({ rollout, node, since, startedAtMs }, reconcile)
  if (drain.is === 'overdue') return overdue(visit, drain.message, reconcile)
  if (drain.is === 'underWay') return inPhase('Draining', ...drain.blockers)
  if (drain.left !== undefined && reconcile.timers.isNew('drainIncomplete', claim)) {
    const message = `drain.timeout is over; the upgrade goes on with pods whose eviction was refused: ${drain.left}`
    reconcile.step(`proceeds ${node.name}`, warnings(node, rollout, 'DrainIncomplete', message))
  }
  const attached = attachedVolumes(visit, reconcile)
  return attached === undefined ? undefined : inPhase('Draining', attached)
}

/**
 * The drain has not ended in time. The policy's `drain.onTimeout` says what happens to the node.
 */
function overdue(visit: Visit, message: string, reconcile: Reconcile): NodeProgress {
  const { onTimeout } = visit.rollout.rules.drain
  if (onTimeout === 'Release' || onTimeout === 'Quarantine')
    return giveBackUndrained(visit, onTimeout, message, reconcile)
  const job = hasOwnJob(visit) ? visit.job : undefined
  return fail({ ...visit, job }, { reason: 'DrainTimeout', message, intact: true }, reconcile)
}
