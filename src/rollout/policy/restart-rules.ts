/** The policy and the rules of a restart. */
import type { Plan } from '../../api/plan/plan.ts'
import { POLICY_SPEC, type PolicySpec, type PolicyView } from '../../api/policy/policy.ts'
import { restartRequestOf } from '../../api/state/restart.ts'
import { metadataOf, type Selected, selectPolicy, unreadable } from './select.ts'

export const namesPlan = (view: PolicyView, name: string): boolean =>
  view.is === 'Ok' && view.policy.spec.planNames.includes(name)

/** Like `selectPolicy`, but a restart keeps the policy of its nodes' upgrades unless one names it. */
export function policyInForce(plan: Plan, policies: readonly PolicyView[]): Selected {
  const inherited = restartRequestOf(plan)?.policy
  if (inherited === undefined || policies.some((view) => namesPlan(view, plan.metadata.name)))
    return selectPolicy(plan, policies)
  const view = policies.find((candidate) => metadataOf(candidate).name === inherited)
  if (view === undefined) return selectPolicy(plan, policies)
  if (view.is === 'Ok') return { is: 'Ok', policy: view.policy }
  return { is: 'Failed', contenders: [], blocker: unreadable(view.metadata, view.error) }
}

/**
 * Leaves out what is about releases or would change the order of the nodes. Nothing is retried,
 * because only an operator can correct a configuration.
 */
export function restartOverrides({ failure, gates }: PolicySpec) {
  return {
    reboot: 'Off',
    release: POLICY_SPEC.read.parse({}).release,
    after: [],
    waves: [],
    gates: gates.map((gate) => ({
      ...gate,
      at: gate.at.filter((position) => position !== 'WaveEnd' && position !== 'PlanEnd'),
    })),
    failure: { ...failure, retries: 0 },
  } as const
}
