/** The rules of a rollback in progress. */
import type { GatePosition } from '../../api/policy/gates-and-hooks.ts'
import type { RollbackOptions } from '../../api/state/rollback-request.ts'
import type { Rules } from './rules.ts'

/**
 * Leaves out what builds confidence in a new release: it would wait for a cluster that the bad
 * release has broken. Gates around a node stay, because they often protect storage.
 */
export function rollbackRules(rules: Rules, { skipsGates }: RollbackOptions): Rules {
  const kept: readonly GatePosition[] = skipsGates
    ? ['PlanEnd']
    : ['NodeStart', 'NodeEnd', 'PlanEnd']
  const { soakMs: _soak, ...rest } = rules
  return {
    ...rest,
    health: { ...rules.health, onDegraded: 'Report' },
    waves: rules.waves.map((wave) => ({ ...wave, soakMs: 0, approval: 'None' })),
    gates: rules.gates.map((gate) => ({ ...gate, at: gate.at.filter((at) => kept.includes(at)) })),
  }
}
