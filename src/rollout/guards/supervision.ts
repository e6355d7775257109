/** Leaves a node alone whose upgrade must be supervised, and cannot be. */
import { blocker } from '../../api/reasons/reasons.ts'
import { workOn } from '../reconcile/node.ts'
import {
  cannotSupervise,
  fallbackBan,
  knownObstacle,
  wantsSupervision,
} from '../supervision/obstacles.ts'
import type { NodeGuard } from './guard.ts'

/** Between the claim and the decision to fall back, `requireSupervisionDecided` takes over. */
export const requireSupervisable: NodeGuard = (rollout, node, reconcile) => {
  if (!wantsSupervision(rollout)) return undefined
  const work = workOn(node, rollout.key)
  const recorded = work?.supervision?.state === 'Unsupervised' ? work.supervision : undefined
  const obstacle = work === undefined ? knownObstacle(rollout, node, reconcile) : recorded
  const ban = obstacle && fallbackBan(rollout, node, reconcile)
  if (obstacle === undefined || ban === undefined) return undefined
  return blocker('CannotSupervise', cannotSupervise(node, obstacle, ban))
}
