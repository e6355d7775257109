/**
 * A Job may schedule a reboot and then succeed. The machine goes down a minute later, and its Node
 * reads Ready for a while even then. Until the machine has booted or that time is over, the node
 * keeps its cordon and its slot.
 */
import { REBOOT_SECONDS } from '../../api/plan/classify.ts'
import type { Work } from '../../api/state/record.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isServer } from '../reconcile/node.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { StartedUpgrade } from './stage.ts'

/**
 * Returns the record's `reboot` field when the Plan announces a reboot, unless its policy ignores
 * reboots.
 */
export const expectedReboot = (
  { rebootSeconds, rules }: Rollout,
  { bootID }: NodeView,
): Pick<Work, 'reboot'> =>
  rebootSeconds === undefined || rules.reboot === 'Off'
    ? {}
    : { reboot: { bootID, seconds: rebootSeconds } }

/**
 * Returns how long after its Job the node may still go down; 0 once it has booted. A server gets
 * this time even if its Plan does not mention a reboot, because quorum is at stake.
 */
export function pendingRebootMs({ node, work }: Pick<StartedUpgrade, 'node' | 'work'>): number {
  if (work.restart === true) return 0
  if (work.reboot?.bootID === node.bootID) return work.reboot.seconds * 1000
  const hasBooted = work.server !== undefined && work.server.bootID !== node.bootID
  return !work.kubernetes && work.disruptive && isServer(node) && !hasBooted
    ? REBOOT_SECONDS * 1000
    : 0
}
