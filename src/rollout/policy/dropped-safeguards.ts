/**
 * A named policy replaces `default` and inherits nothing. This finds the safeguards that it loses
 * by omission. A field that it sets is a choice, even if the value is `[]` or `Off`.
 */
import { classify } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { PolicySpec, PolicyView, RolloutPolicy } from '../../api/policy/policy.ts'
import { runsStockScript } from '../../api/policy/supervision.ts'
import type { Settings } from '../../base/settings.ts'
import { canMatch, defaultPolicyIn } from './select.ts'

/** The settings that apply where a policy has no value. Files alone do not show them. */
export type ControllerDefaults = Pick<Settings, 'supervise' | 'workloads'> | 'Unknown'

interface PolicyContext {
  readonly policies: readonly PolicyView[]
  /** The Plans that use the policy. While there are none, every safeguard may matter. */
  readonly plans: readonly Plan[]
  readonly defaults: ControllerDefaults
}

/** Neither has a final period. */
interface SafeguardWarning {
  /** Follows the name of the policy. */
  readonly problem: string
  readonly fix: string
}

interface Loss {
  readonly field: string
  readonly effect: string
  /** The value with which a policy says that the loss is intended. */
  readonly optOut: string
}

export function droppedSafeguards(
  policy: RolloutPolicy,
  context: PolicyContext,
): SafeguardWarning | undefined {
  const replaced = defaultPolicyIn(policy.metadata.namespace, context.policies)
  if (replaced === undefined || replaced === policy || !canMatch(policy)) return undefined
  const losses = [
    ...lostLists(replaced.spec, policy),
    ...lostSupervision(replaced.spec, policy.spec, context),
    ...lostProtection(replaced.spec, policy.spec, context),
  ]
  if (losses.length === 0) return undefined
  const dropped = losses.map(({ field, effect }) => `${field} (${effect})`).join(', ')
  const optOuts = losses.map(({ field, optOut }) => `${field}: ${optOut}`).join(', ')
  return {
    problem: `replaces the policy "default" for its Plans, and drops ${dropped}`,
    fix: `Merge it into "default", or copy what it drops. If this is intended, set ${optOuts}`,
  }
}

const LISTS = [
  { field: 'windows', effect: 'nodes can start outside the maintenance windows', optOut: '[]' },
  { field: 'exclusions', effect: 'nodes can start during a change freeze', optOut: '[]' },
  { field: 'notify', effect: 'no notifications are sent', optOut: '[]' },
] as const satisfies readonly Loss[]

const lostLists = (replaced: PolicySpec, { writtenFields }: RolloutPolicy): readonly Loss[] =>
  LISTS.filter(({ field }) => replaced[field].length > 0 && !writtenFields.includes(field))

const mayHavePlan = (plans: readonly Plan[], matches: (plan: Plan) => boolean): boolean =>
  plans.length === 0 || plans.some(matches)

const SUPERVISION_STRENGTH = { Off: 0, Auto: 1, Required: 2 } as const

function lostSupervision(
  { supervise: before = 'Off' }: PolicySpec,
  own: PolicySpec,
  { plans, defaults }: PolicyContext,
): readonly Loss[] {
  if (own.supervise !== undefined || before === 'Off') return []
  if (!mayHavePlan(plans, ({ spec }) => runsStockScript(spec.upgrade))) return []
  const field = 'supervise'
  if (defaults === 'Unknown')
    return [{ field, effect: 'automatic rollback depends on DROVER_SUPERVISE', optOut: '"Off"' }]

  const after = defaults.supervise
  if (SUPERVISION_STRENGTH[after] >= SUPERVISION_STRENGTH[before]) return []
  // Without quotes, kubectl reads Off as false.
  return [{ field, effect: `supervision is ${after} instead of ${before}`, optOut: `"${after}"` }]
}

function lostProtection(
  replaced: PolicySpec,
  own: PolicySpec,
  { plans, defaults }: PolicyContext,
): readonly Loss[] {
  if (!mayHavePlan(plans, (plan) => classify(plan).disruptive)) return []
  const mode = own.workloads ?? (defaults === 'Unknown' ? 'Unknown' : defaults.workloads)
  if (mode === 'Protect') return []
  const lossOf = (field: string, safeguard: string): Loss => ({
    field,
    effect: `${safeguard} ${mode === 'Unknown' ? 'depends on DROVER_WORKLOADS' : 'is off'}`,
    optOut: 'Report',
  })

  const losses: Loss[] = []
  if (replaced.workloads === 'Protect' && own.workloads === undefined)
    losses.push(lossOf('workloads', 'their protection'))
  if (replaced.health.onDegraded === 'Stop' && own.health.onDegraded === undefined)
    losses.push(lossOf('health.onDegraded', 'stopping in a degraded cluster'))
  return losses
}
