/** Checks the Plans and RolloutPolicies that exist already, under Drover or SUC. */
import { plural, upToFive } from '../../base/text.ts'
import type { PlanView } from '../../rollout/public/state.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

export function checkPlans(
  plans: readonly PlanView[],
  { pending, rolloutOf }: CheckedUpgrade,
): CheckOutcome {
  const busy = plans.flatMap((view): CheckProblem[] => {
    const applying = view.plan === undefined ? view.applying : view.plan.status.applying
    if (applying.length === 0) return []
    return [
      {
        code: 'UpgradeInProgress',
        severity: 'warning',
        object: `Plan/${view.key}`,
        message: `Plan ${view.name} has not finished upgrading ${upToFive(applying)}`,
        fix: 'Wait for the Plan, or repair the node if its upgrade has failed. Other findings may be temporary.',
      },
    ]
  })
  const messages = new Set(
    [...pending].flatMap((node) => rolloutOf(node).rules.problem?.message ?? []),
  )
  const unusable = [...messages].map(
    (message): CheckProblem => ({
      code: 'PolicyUnusable',
      severity: 'error',
      message,
      fix: 'Correct the RolloutPolicies. Drover upgrades no node until then.',
    }),
  )
  return {
    problems: [...busy, ...unusable],
    passed: `no upgrade is in progress (${plural(plans.length, 'Plan')})`,
  }
}
