/** Leaves a node alone whose upgrade must be supervised, and cannot be. */
import { blocker } from '../../api/reasons.ts'
import { workOn } from '../reconcile/node.ts'
import {
  cannotSupervise,
  fallbackBan,
  knownObstacle,
  wantsSupervision,
} from '../supervision/obstacles.ts'
import type { NodeGuard } from './guard.ts'

/** After the claim, `requireSupervisionDecided` takes over. */
export const requireSupervisable: NodeGuard = (rollout, node, reconcile) => {
  if (!wantsSupervision(rollout) || workOn(node, rollout.key) !== undefined) return undefined
  const obstacle = knownObstacle(rollout, node, reconcile)
  const ban = obstacle && fallbackBan(rollout, node, reconcile)
  if (obstacle === undefined || ban === undefined) return undefined
  return blocker('CannotSupervise', cannotSupervise(node, obstacle, ban))
}
