/** What a restart takes over from the Plans that upgrade its nodes. */
import type { ContainerSpec, Plan, PlanSpec } from '../../api/plan.ts'
import { RESTART_PLAN } from '../../api/restart.ts'
import type { Settings } from '../../base/settings.ts'
import { upToFive } from '../../base/text.ts'
import { selectNodes } from '../../rollout/plans/node-selector.ts'
import { namesPlan } from '../../rollout/policy/restart-rules.ts'
import { rulesFor } from '../../rollout/policy/rules.ts'
import type { NodeView } from '../../rollout/reconcile/cluster-state.ts'
import { upgradesKubernetes } from '../check/upgrade.ts'
import { cannotRestart } from '../upgrade/error.ts'
import type { Inventory } from '../upgrade/inventory.ts'

interface Schedule {
  readonly policy: string | undefined
  readonly window: PlanSpec['window']
}

interface Inheritance extends Schedule {
  readonly envs: NonNullable<ContainerSpec['envs']>
}

const NO_SCHEDULE: Schedule = { policy: undefined, window: undefined }

/** These say how slowly the machines start. Options that skip a check were meant for an upgrade. */
const TIME_LIMITS = ['DROVER_PAYLOAD_TIMEOUT', 'DROVER_PAYLOAD_MAX_WAIT']

export const upgradePlansIn = ({ plans, policies }: Inventory, settings: Settings): Plan[] =>
  plans
    .flatMap(({ view }) => view.plan ?? [])
    .filter(({ metadata }) => metadata.namespace === settings.namespace)
    .filter((plan) => upgradesKubernetes(plan, rulesFor(plan, policies, settings)))

/** @throws DroverError `CannotRestart` if it is unclear which rules apply */
export function inheritanceFor(
  nodes: readonly NodeView[],
  inventory: Inventory,
  settings: Settings,
): Inheritance {
  if (inventory.forbidden.includes('RolloutPolicies'))
    throw cannotRestart(
      'cannot read the RolloutPolicies, so the restart might miss a maintenance window',
      `Ask for permission to list them in namespace ${settings.namespace}`,
    )
  const plans = upgradePlansIn(inventory, settings).filter(
    (plan) => selectNodes(plan, nodes).selected.size > 0,
  )
  const variables = plans.flatMap(({ spec }) => spec.upgrade.envs ?? [])
  const envs = TIME_LIMITS.flatMap((limit) => variables.find(({ name }) => name === limit) ?? [])
  const hasOwnPolicy = inventory.policies.some((view) => namesPlan(view, RESTART_PLAN))
  return { envs, ...(hasOwnPolicy ? NO_SCHEDULE : sharedSchedule(plans, inventory, settings)) }
}

function sharedSchedule(
  plans: readonly Plan[],
  { policies }: Inventory,
  settings: Settings,
): Schedule {
  const schedules = plans.map((plan): Schedule => {
    const { policy, problem } = rulesFor(plan, policies, settings)
    if (problem === undefined) return { policy: policy?.name, window: plan.spec.window }
    throw cannotRestart(`Plan ${plan.metadata.name}: ${problem.message}`, 'Correct that first')
  })
  if (new Set(schedules.map((schedule) => JSON.stringify(schedule))).size > 1)
    throw cannotRestart(
      `the Plans of these nodes have different RolloutPolicies or windows: ${upToFive(plans.map(({ metadata }) => metadata.name))}`,
      `Restart the nodes of each Plan separately with --selector, servers first, or add ${RESTART_PLAN} to spec.planNames of the policy that should apply`,
    )
  return schedules[0] ?? NO_SCHEDULE
}
