/** Finds what is legal but probably wrong in a set of Plans and RolloutPolicies. */
import { classify } from '../../api/plan/classify.ts'
import type { Plan } from '../../api/plan/plan.ts'
import type { PolicyView, RolloutPolicy } from '../../api/policy/policy.ts'
import { toTagForm } from '../../api/releases/version.ts'
import { faultAt } from '../../api/schema/fault.ts'
import { groupedBy } from '../../base/cached.ts'
import { ENGINE_WARNING, requireConcurrency } from '../../rollout/public/decisions.ts'
import {
  canMatch,
  type ControllerDefaults,
  DEFAULT_POLICY,
  droppedSafeguards,
  metadataOf,
  type Selected,
  selectPolicy,
} from '../../rollout/public/policies.ts'
import { about, type ObjectFinding, type ValidationFinding, withCode } from './finding.ts'
import { gateProblems } from './gates.ts'
import { jobProblems } from './jobs.ts'
import { type Namespace, orderProblems, unknownPlan } from './order.ts'
import { planReleaseProblems, policyReleaseProblems } from './release.ts'
import { restartProblems, type ScriptsOf } from './restarts.ts'
import { roleOf, selectorProblems } from './roles.ts'
import { allowedStepProblems, targetProblems } from './targets.ts'
import { planWindowProblems, policyWindowProblems } from './windows.ts'

/** `plan` is undefined if the Plan cannot be read. */
export interface NamedPlan {
  readonly namespace: string
  readonly name: string
  readonly plan: Plan | undefined
}

interface ReviewContext {
  readonly nowMs: number
  readonly defaults: ControllerDefaults
  readonly scriptsOf: ScriptsOf
}

/**
 * Returns warnings and notes, and the errors that arise only from several fields or objects
 * together, such as a cycle.
 */
export function review(
  plans: readonly NamedPlan[],
  policies: readonly PolicyView[],
  context: ReviewContext,
): readonly ObjectFinding[] {
  const plansIn = groupedBy(plans, ({ namespace }) => namespace)
  const policiesIn = groupedBy(policies, (view) => metadataOf(view).namespace)
  return [...new Set([...plansIn.keys(), ...policiesIn.keys()])].flatMap((namespace) =>
    reviewNamespace(plansIn.get(namespace) ?? [], policiesIn.get(namespace) ?? [], {
      ...context,
      hasPlans: plans.length > 0,
    }),
  )
}

const policyOf = (selected: Selected): RolloutPolicy | undefined =>
  selected.is === 'Ok' ? selected.policy : undefined

function reviewNamespace(
  named: readonly NamedPlan[],
  policies: readonly PolicyView[],
  { nowMs, defaults, scriptsOf, hasPlans }: ReviewContext & { readonly hasPlans: boolean },
): readonly ObjectFinding[] {
  const plans = named.flatMap(({ plan }) => plan ?? [])
  const rollouts = plans.map((plan) => {
    const selected = selectPolicy(plan, policies)
    const policy = policyOf(selected)
    const rules = { after: policy?.spec.after ?? [] }
    return { plan, selected, policy, rules, version: toTagForm(plan.spec.version ?? '') }
  })
  const all: Namespace = {
    rollouts: new Map(rollouts.map((rollout) => [keyOf(rollout.plan), rollout])),
    names: new Set(named.map(({ name }) => name)),
    serverPlans: plans.filter((plan) => classify(plan).installs && roleOf(plan) === 'server'),
  }
  const inUse = new Set(
    rollouts.flatMap(({ selected }) =>
      selected.is === 'Ok'
        ? [selected.policy]
        : selected.contenders.map((contender) => contender.is === 'Ok' && contender.policy),
    ),
  )
  // A Plan or policy that cannot be read may be the reason why a policy or a rule is not in use.
  const isKnown = plans.length === named.length && policies.every(({ is }) => is === 'Ok')
  const governed = isKnown ? rollouts.filter(({ selected }) => selected.is === 'Ok') : []
  const plansOf = (policy: RolloutPolicy): readonly Plan[] =>
    governed.flatMap((entry) => (entry.policy === policy ? entry.plan : []))
  const usage = (view: ReadablePolicy): readonly ValidationFinding[] => {
    if (!canMatch(view.policy)) return [SELECTS_NOTHING]
    if (!hasPlans) return [NO_PLANS]
    const unused = inUse.has(view.policy) || !isKnown ? [] : unusedPolicy(view, plans)
    return unused[0]?.code === 'PolicyUnused' ? unused : [...unused, ...unknownNames(view, all)]
  }
  const safeguardProblems = (policy: RolloutPolicy): readonly ValidationFinding[] => {
    const dropped = droppedSafeguards(policy, { policies, plans: plansOf(policy), defaults })
    if (dropped === undefined) return []
    return [
      { code: 'PolicyDropsSafeguards', path: NAME, message: dropped.problem, fix: dropped.fix },
    ]
  }
  return [
    ...rollouts.flatMap((rollout) =>
      about('Plan', rollout.plan.metadata, [
        ...planProblems(rollout.plan),
        ...conflict(rollout.selected),
        ...orderProblems(rollout, all, rollout.selected.is === 'Ok'),
        ...planWindowProblems(rollout.plan, rollout.policy, nowMs),
        ...(rollout.selected.is === 'Ok' ? planReleaseProblems(rollout, governed) : []),
      ]),
    ),
    ...restartProblems(rollouts, scriptsOf),
    ...policies.flatMap((view) =>
      view.is === 'Ok'
        ? about('RolloutPolicy', view.policy.metadata, [
            ...usage(view),
            ...safeguardProblems(view.policy),
            ...allowedStepProblems(view.policy),
            ...policyReleaseProblems(view.policy, plansOf(view.policy)),
            ...gateProblems(view.policy, plansOf(view.policy)),
            ...policyWindowProblems(view.policy, nowMs),
            ...(view.policy.spec.drain.engine === undefined ? [] : [DEPRECATED_ENGINE]),
          ])
        : [],
    ),
  ]
}

const keyOf = ({ metadata }: Plan): string => `${metadata.namespace}/${metadata.name}`

function planProblems(plan: Plan): readonly ValidationFinding[] {
  const zero = requireConcurrency({ plan })
  return [
    ...(zero === undefined
      ? []
      : withCode('ConcurrencyZero', [{ path: ['spec', 'concurrency'], message: zero.message }])),
    ...targetProblems(plan),
    ...selectorProblems(plan),
    ...jobProblems(plan),
  ]
}

/** A policy that cannot be read counts as matching, but is reported for its own errors. */
const conflict = (selected: Selected): readonly ValidationFinding[] =>
  selected.is === 'Ok' || selected.contenders.filter(({ is }) => is === 'Ok').length < 2
    ? []
    : [{ code: 'PolicyConflict', path: ['metadata', 'name'], message: selected.blocker.message }]

type ReadablePolicy = Extract<PolicyView, { is: 'Ok' }>

const NAME = ['metadata', 'name']

const SELECTS_NOTHING: ValidationFinding = {
  code: 'PolicyUnused',
  path: NAME,
  message: 'the policy cannot match any Plan',
  fix: `Put its fields in the policy "${DEFAULT_POLICY}", or set spec.planNames or spec.planSelector`,
}

const NO_PLANS: ValidationFinding = {
  code: 'NoPlans',
  path: NAME,
  message: 'there are no Plans to check the policy against',
}

const DEPRECATED_ENGINE: ValidationFinding = {
  code: 'DeprecatedField',
  path: ['spec', 'drain', 'engine'],
  message: ENGINE_WARNING.replace(/\.$/, ''),
}

function unusedPolicy(view: ReadablePolicy, plans: readonly Plan[]): readonly ValidationFinding[] {
  const { metadata, spec } = view.policy
  const alone = [view]
  if (plans.some((plan) => policyOf(selectPolicy(plan, alone)) !== undefined))
    return [
      {
        code: 'PolicyOverridden',
        path: NAME,
        message: 'none of its settings apply, because other policies take precedence for all Plans',
      },
    ]
  const field = spec.planNames.length > 0 ? 'planNames' : 'planSelector'
  const problem = `matches no Plan in namespace ${metadata.namespace}`
  return withCode('PolicyUnused', [
    plans.length === 0
      ? faultAt(['metadata', 'namespace'], problem, 'Put the policy in the namespace of its Plans')
      : faultAt(['spec', field], problem, 'Compare it with the names and labels of the Plans'),
  ])
}

const unknownNames = ({ policy }: ReadablePolicy, all: Namespace): readonly ValidationFinding[] =>
  (['planNames', 'after'] as const).flatMap((field) =>
    policy.spec[field].flatMap((name, index) => unknownPlan(['spec', field, index], name, all)),
  )
