/**
 * Draining: the pods of the cordoned node are evicted, and the volumes of those that are gone are
 * detached.
 */
import { policyInForce } from '../guards/plan.ts'
import { drainNode } from './drain/evict.ts'
import { DRAIN_SKIPPED, skipsDrain } from './drain/needed.ts'
import { attachedVolumes } from './drain/volumes.ts'
import { nodeEvent, warnings } from '../pass/events.ts'
import { claimOf, hasCordonOfClaim, recordOf } from '../pass/node.ts'
import type { Pass } from '../pass/pass.ts'
import { fail, giveBackUndrained } from './endings.ts'
import { at, hasOwnJob, type Stage, type Standing, type Visit } from './stage.ts'

/**
 * Takes a skipped drain out of the record when an edit of the Plan or its policy no longer allows
 * it.
 */
export const drainRestored: Stage<Visit> = (visit, pass) => {
  const { drainSkipped, ...work } = visit.work
  if (drainSkipped === true && !skipsDrain(visit.rollout, visit.node, pass)) visit.work = work
  return undefined
}

export const drained: Stage<Visit> = (visit, pass) => {
  const { rollout, node, work } = visit
  if (rollout.plan.spec.drain === undefined) return undefined
  const claim = claimOf(node, work)
  if (work.drainSkipped === true) {
    const message = `the node is cordoned but ${DRAIN_SKIPPED}`
    if (pass.timers.isNew('drainSkipped', claim))
      pass.step(`undrained ${node.name}`, [
        nodeEvent(node, rollout.key, 'Normal', 'DrainSkipped', message),
      ])
    return undefined
  }
  // Its rules say which pods stay, and which may come to their own end.
  const problem = policyInForce(rollout, pass)
  if (problem !== undefined) return at('Draining', problem)
  const since = pass.timers.since('draining', claim).mono
  // A node that failed before is cordoned from the beginning, and hooks or `prepare` may take
  // longer than the drain's timeout.
  const { claimedAt, hookedAt = claimedAt, preparedAt = claimedAt } = work
  const cordonedAt = hasCordonOfClaim(node, work) ? recordOf(node).cordon?.at : undefined
  const startedAtMs = Math.max(
    ...[cordonedAt ?? claimedAt, hookedAt, preparedAt].map((time) => Date.parse(time)),
  )
  const drain = drainNode({ rollout, node, since, startedAtMs }, pass)
  if (drain.is === 'overdue') return overdue(visit, drain.message, pass)
  if (drain.is === 'underWay') return at('Draining', ...drain.holds)
  if (drain.left !== undefined && pass.timers.isNew('drainIncomplete', claim)) {
    const message = `drain.timeout is over; the upgrade goes on with pods whose eviction was refused: ${drain.left}`
    pass.step(`proceeds ${node.name}`, warnings(node, rollout, 'DrainIncomplete', message))
  }
  const attached = attachedVolumes(visit, pass)
  return attached === undefined ? undefined : at('Draining', attached)
}

/**
 * The drain has not ended in time. The policy's `drain.onTimeout` says what happens to the node.
 */
function overdue(visit: Visit, message: string, pass: Pass): Standing {
  const { onTimeout } = visit.rollout.rules.drain
  if (onTimeout === 'Release' || onTimeout === 'Quarantine')
    return giveBackUndrained(visit, onTimeout, message, pass)
  const job = hasOwnJob(visit) ? visit.job : undefined
  return fail({ ...visit, job }, { reason: 'DrainTimeout', message, intact: true }, pass)
}
