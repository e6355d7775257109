/** Finds out early whether the version guards will refuse a release when its time comes. */
import { type Blocker, refusesRelease } from '../../api/reasons/reasons.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import { hasStepsAhead, type Rollout, targetOf, unfinishedOf } from '../reconcile/rollout.ts'
import { refusalGuards } from './all-guards.ts'
import { hasRiskyConfig } from './known-risks.ts'
import { requireNodeNotOnHold } from './node-eligibility.ts'
import { joinedAhead } from './versions.ts'

/** @param version the Plan's target, or the release that follows it */
export function refusalOf(
  rollout: Rollout,
  version: string,
  reconcile: Reconcile,
): Blocker | undefined {
  if (!rollout.kubernetes || rollout.hash === '') return undefined
  const isTarget = version === targetOf(rollout)
  const nodes = isTarget ? unfinishedOf(rollout) : [...rollout.selected.values()]
  const guards = refusalGuards(hasStepsAhead(rollout))
  const planned = { ...rollout, version }
  // A large Plan asks this in every reconcile for days, and one plain agent speaks for the others.
  const isTelling = (node: NodeView, index: number): boolean =>
    index === 0 || hasRiskyConfig(node) || isServer(node)
  for (const node of nodes.filter(isTelling)) {
    const isHeld = requireNodeNotOnHold(rollout, node, reconcile) !== undefined
    if (isHeld || node.ready !== 'True' || joinedAhead(planned, node, reconcile)) continue
    const refusal = guards
      .map((guard) => guard(planned, node, reconcile))
      .find((found) => found?.endedBy === 'person' && refusesRelease(found.reason))
    if (refusal !== undefined) return refusal
  }
  return undefined
}
