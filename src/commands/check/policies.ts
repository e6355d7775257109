/** Reports the named RolloutPolicies that drop a safeguard of `default`. */
import { droppedSafeguards } from '../../rollout/public/policies.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

/** @param isDefaultKnown whether the controller's Lease could be read */
export function checkPolicies(
  { reconcile, pending, rolloutOf, isProposed }: CheckedUpgrade,
  isDefaultKnown: boolean,
): CheckOutcome {
  const { policies = [], settings } = reconcile.cluster
  const defaults = isDefaultKnown ? settings : 'Unknown'
  const rollouts = [...reconcile.rollouts.values()]
  const usedByUpgrade = new Set([...pending].map((node) => rolloutOf(node).rules.policy?.name))
  const problems = policies.flatMap((view): CheckProblem[] => {
    if (view.is === 'Failed') return []
    const { namespace, name } = view.policy.metadata
    // A confirmation is only about the Plans that its command writes.
    if (isProposed && !usedByUpgrade.has(name)) return []
    const plans = rollouts
      .filter(({ rules }) => rules.policy?.name === name)
      .map(({ plan }) => plan)
    const dropped = droppedSafeguards(view.policy, { policies, plans, defaults })
    if (dropped === undefined) return []
    return [
      {
        code: 'PolicyDropsSafeguards',
        severity: 'warning',
        object: `RolloutPolicy/${namespace}/${name}`,
        message: `RolloutPolicy ${name} ${dropped.problem}`,
        fix: `${dropped.fix}.`,
      },
    ]
  })
  return { problems }
}
