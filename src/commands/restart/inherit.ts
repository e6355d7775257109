/** What a restart takes over from the Plans that upgrade its nodes. */
import { isDeepStrictEqual } from 'node:util'
import type { ContainerSpec, Plan, PlanSpec } from '../../api/plan/plan.ts'
import { RESTART_PLAN } from '../../api/state/restart.ts'
import type { Settings } from '../../base/settings.ts'
import { upToFive } from '../../base/text.ts'
import { selectNodes } from '../../rollout/public/decisions.ts'
import { namesPlan, rulesFor } from '../../rollout/public/policies.ts'
import type { NodeView } from '../../rollout/public/state.ts'
import { upgradesKubernetes } from '../../operate/planning/checked-upgrade.ts'
import { cannotRestart } from '../../operate/planning/error.ts'
import type { Inventory } from '../../operate/planning/inventory.ts'

interface Schedule {
  readonly policy: string | undefined
  readonly window: PlanSpec['window']
}

interface Inheritance {
  readonly policy: string | undefined
  /** Only the fields that one of the Plans sets. */
  readonly spec: Partial<PlanSpec>
  readonly container: Pick<ContainerSpec, 'envs' | 'securityContext'>
}

const NO_SCHEDULE: Schedule = { policy: undefined, window: undefined }

/**
 * These say how slowly the machines start. Options that skip a check were meant for an upgrade.
 * The admission policy `drover-plan-images` lists the variables that a restart may have.
 */
const TIME_LIMITS = ['TIMEOUT', 'MAX_WAIT', 'STABLE', 'MAX_CRASHES'].map(
  (name) => `DROVER_PAYLOAD_${name}`,
)

const UNIT = 'DROVER_PAYLOAD_UNIT'

/** What the pods need on these nodes, and the pace. The first Plan that sets a field counts. */
const FIELDS = [
  'serviceAccountName',
  'imagePullSecrets',
  'priorityClassName',
  'jobActiveDeadlineSecs',
  'postCompleteDelay',
] as const

const SEPARATELY = 'Restart the nodes of each Plan separately with --selector, servers first'

export const upgradePlansIn = ({ plans, policies }: Inventory, settings: Settings): Plan[] =>
  plans
    .flatMap(({ view }) => view.plan ?? [])
    .filter(({ metadata }) => metadata.namespace === settings.namespace)
    .filter((plan) => upgradesKubernetes(plan, rulesFor(plan, policies, settings)))

/** @throws DroverError `CannotRestart` if it is unclear which rules apply */
export function inheritanceFor(
  { nodes, drains }: { readonly nodes: readonly NodeView[]; readonly drains: boolean },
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
  const hasOwnPolicy = inventory.policies.some((view) => namesPlan(view, RESTART_PLAN))
  const { policy, window } = hasOwnPolicy ? NO_SCHEDULE : sharedSchedule(plans, inventory, settings)
  const specs = plans.map(({ spec }) => spec)
  const drain = drains
    ? shared(
        'spec.drain',
        specs.flatMap((spec) => spec.drain ?? []),
      )
    : undefined
  const fields = FIELDS.flatMap((field) => {
    const value = specs.find((spec) => spec[field] !== undefined)?.[field]
    return value === undefined ? [] : [[field, value] as const]
  })
  return {
    policy,
    spec: { ...Object.fromEntries(fields), ...(window && { window }), ...(drain && { drain }) },
    container: containerFrom(specs.map(({ upgrade }) => upgrade)),
  }
}

function containerFrom(containers: readonly ContainerSpec[]): Inheritance['container'] {
  const variables = containers.flatMap(({ envs = [] }) => envs)
  const limits = TIME_LIMITS.flatMap((limit) => variables.find(({ name }) => name === limit) ?? [])
  const unit = shared(
    UNIT,
    containers.map(({ envs }) => envs?.find(({ name }) => name === UNIT)),
  )
  const [securityContext] = containers.flatMap((container) => container.securityContext ?? [])
  const envs = limits.concat(unit ?? [])
  return { ...(envs.length > 0 && { envs }), ...(securityContext && { securityContext }) }
}

/** For a setting with which one Plan's value could harm the nodes of another. */
function shared<T>(setting: string, [first, ...others]: readonly T[]): T | undefined {
  if (others.every((other) => isDeepStrictEqual(other, first))) return first
  throw cannotRestart(`the Plans of these nodes differ in ${setting}`, SEPARATELY)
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
      `${SEPARATELY}, or add ${RESTART_PLAN} to spec.planNames of the policy that should apply`,
    )
  return schedules[0] ?? NO_SCHEDULE
}
