/**
 * A guard returns the reason why a Plan or a node may not continue, or undefined when it may.
 * `chain.ts` lists all guards.
 */
import type { Hold } from '../../api/reasons.ts'
import type { Pass } from '../pass/pass.ts'
import type { Rollout } from '../pass/rollout.ts'
import type { NodeView } from '../pass/world.ts'

export type PlanGuard = (rollout: Rollout, pass: Pass) => Hold | undefined

export type NodeGuard = (rollout: Rollout, node: NodeView, pass: Pass) => Hold | undefined

/**
 * The value of a hold or pause annotation, as a suffix for messages; empty for `true` and for no
 * value.
 */
export const reasonGiven = (value: string): string =>
  value === '' || value === 'true' ? '' : ` (${value})`

export function checkNode(
  guards: readonly NodeGuard[],
  rollout: Rollout,
  node: NodeView,
  pass: Pass,
): Hold | undefined {
  for (const guard of guards) {
    const found = guard(rollout, node, pass)
    if (found !== undefined) return found
  }
  return undefined
}

export const checkPlan = (guards: readonly PlanGuard[], rollout: Rollout, pass: Pass): Hold[] =>
  guards.flatMap((guard) => guard(rollout, pass) ?? [])

/** Unlike `checkNode`, does not stop at the first hold. */
export const everyHold = (
  guards: readonly NodeGuard[],
  rollout: Rollout,
  node: NodeView,
  pass: Pass,
): Hold[] => guards.flatMap((guard) => guard(rollout, node, pass) ?? [])
