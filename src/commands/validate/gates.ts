/** Finds gates that wait for something that the node's own cordon prevents. */
import type { Plan } from '../../api/plan/plan.ts'
import type { GateCheck } from '../../api/policy/gates-and-hooks.ts'
import type { RolloutPolicy } from '../../api/policy/policy.ts'
import { faultAt } from '../../api/schema/fault.ts'
import { type ValidationFinding, withCode } from './finding.ts'

/** Storage that keeps data on the nodes, and is degraded until its pods are back on each. */
const STORAGE_SYSTEMS = [
  { name: 'Ceph', group: 'ceph.rook.io', namespace: 'rook-ceph', metric: /\bceph_/ },
  { name: 'Longhorn', group: 'longhorn.io', namespace: 'longhorn-system', metric: /\blonghorn_/ },
] as const

function isAbout(check: GateCheck, system: (typeof STORAGE_SYSTEMS)[number]): boolean {
  if (check.is === 'prometheus') return system.metric.test(check.query)
  if (check.is !== 'object') return false
  // The pods of a DaemonSet stay on a drained node.
  const isOwnWorkload = check.namespace === system.namespace && check.of !== 'DaemonSet'
  return isOwnWorkload || check.apiVersion.startsWith(`${system.group}/`)
}

/** @param plans those that the policy applies to; empty if they are unknown */
export function gateProblems(
  { spec }: RolloutPolicy,
  plans: readonly Plan[],
): readonly ValidationFinding[] {
  const cordons = (plan: Plan): boolean =>
    plan.spec.drain !== undefined || plan.spec.cordon === true
  if (plans.length > 0 && !plans.some(cordons)) return []
  return spec.gates.flatMap(({ at, check }, index) => {
    const storage = STORAGE_SYSTEMS.find((system) => isAbout(check, system))
    if (storage === undefined || !at.includes('NodeEnd')) return []
    return withCode('GateWaitsForCordon', [
      faultAt(
        ['spec', 'gates', index, 'at'],
        `has NodeEnd, when the node is still cordoned, so ${storage.name} cannot recover on it`,
        'Use NodeStart instead, with stableFor: 2m',
      ),
    ])
  })
}
