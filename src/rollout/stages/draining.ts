/** Draining: evicts the pods of the cordoned node, and waits for their volumes to detach. */
import { requireUsablePolicy } from '../guards/plan-eligibility.ts'
import { drainNode } from './drain/evict.ts'
import { giveUpWaiting } from './drain/give-up.ts'
import { isPatchedInPlace, skippedDrainText, skipsDrain } from './drain/skip.ts'
import { requireVolumesDetached } from './drain/volumes.ts'
import { mayEndDrain } from './drain/waits.ts'
import { nodeEvent, warnings } from '../reconcile/events.ts'
import { claimOf, hasCordonOfClaim, recordOf } from '../reconcile/node.ts'
import type { NodeReport } from '../reconcile/decision.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { fail, releaseUndrained } from './outcomes.ts'
import { inPhase, hasOwnJob, type Stage, type ClaimedNode } from './stage.ts'

/**
 * Removes `drainSkipped` from the work when an edit of the Plan or its policy no longer allows
 * skipping the drain.
 */
export const reconsiderSkippedDrain: Stage<ClaimedNode> = (visit, reconcile) => {
  const { drainSkipped, ...work } = visit.work
  if (drainSkipped === true && !skipsDrain(visit.rollout, visit.node, reconcile)) visit.work = work
  return undefined
}

export const requireDrained: Stage<ClaimedNode> = (visit, reconcile) => {
  const { rollout, node, work } = visit
  if (rollout.plan.spec.drain === undefined) return undefined
  const claim = claimOf(node, work)
  if (work.drainSkipped === true) {
    const message = `the node is cordoned but ${skippedDrainText(rollout, node, reconcile)}`
    if (reconcile.timers.keepAndCheckNew('drainSkipped', claim))
      reconcile.step(`undrained ${node.name}`, [
        nodeEvent(node, rollout.key, 'Normal', 'DrainSkipped', message),
      ])
    return undefined
  }
  // An operator can ask for a patch in place after the drain has begun.
  if (isPatchedInPlace(rollout, node)) return undefined
  if (work.drainEnded !== undefined && mayEndDrain(visit)) return undefined
  // The policy's rules decide which pods stay and which may run to completion.
  const problem = requireUsablePolicy(rollout, reconcile)
  if (problem !== undefined) return inPhase('Draining', problem)
  const since = reconcile.timers.keepAndGetStart('draining', claim).mono
  // A node that failed before is cordoned from the beginning, and hooks or `prepare` may take
  // longer than the drain's timeout.
  const { claimedAt, hookedAt = claimedAt, preparedAt = claimedAt } = work
  const cordonedAt = hasCordonOfClaim(node, work) ? recordOf(node).cordon?.at : undefined
  const startedAtMs = Math.max(
    ...[cordonedAt ?? claimedAt, hookedAt, preparedAt, work.supervision?.at ?? claimedAt].map(
      (time) => Date.parse(time),
    ),
  )
  const drain = drainNode({ rollout, node, work, since, startedAtMs }, reconcile)
  if (drain.is === 'overdue') return handleDrainTimeout(visit, drain.message, reconcile)
  if (drain.is === 'fruitless') giveUpWaiting(visit, drain, reconcile)
  if (drain.is !== 'done') return inPhase('Draining', ...drain.blockers)
  if (drain.left !== undefined && reconcile.timers.keepAndCheckNew('drainIncomplete', claim)) {
    const message =
      'the drain timed out; ' +
      `continuing the upgrade even though these pods could not be evicted: ${drain.left}`
    reconcile.step(`proceeds ${node.name}`, warnings(node, rollout, 'DrainIncomplete', message))
  }
  if (drain.left !== undefined) {
    // The start of the upgrade stores this, for `drover status`.
    const noted = { ...visit.work.warnings, DrainIncomplete: 'the drain timed out' }
    visit.work = { ...visit.work, warnings: noted }
  }
  const attached = requireVolumesDetached(visit, reconcile)
  return attached === undefined ? undefined : inPhase('Draining', attached)
}

/** The drain has timed out. The policy's `drain.onTimeout` decides what happens to the node. */
function handleDrainTimeout(visit: ClaimedNode, message: string, reconcile: Reconcile): NodeReport {
  const { onTimeout } = visit.rollout.rules.drain
  if (onTimeout === 'Release' || onTimeout === 'Quarantine')
    return releaseUndrained(visit, onTimeout, message, reconcile)
  const job = hasOwnJob(visit) ? visit.job : undefined
  return fail({ ...visit, job }, { reason: 'DrainTimeout', message, intact: true }, reconcile)
}
