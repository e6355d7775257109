/**
 * The Plans of examples/ and the RolloutPolicies of the documentation, read from the files: what
 * people copy.
 */
import { objectsIn, policyExamples, read, snippets } from '../support/docs/snippets.ts'
import type { Dice } from './dice.ts'
import type { Action, PlanObject, PolicyObject, Scenario, Surroundings } from './scenario.ts'

/**
 * Saturday, 20 minutes before the windows in the documentation open, which is at 22:00 in Berlin.
 */
const SATURDAY = Date.UTC(2026, 0, 3, 20, 40)

/** So many nodes are done in one such window. */
const MOST_MACHINES = 10

/**
 * The policies of the manual and of the examples are complete ones, those of the reference show a
 * few fields each.
 */
const POLICIES = {
  'docs/plans.md': () => inPage('docs/plans.md'),
  'examples/rollout-policy.yaml': () =>
    objectsIn(
      'examples',
      read('examples/rollout-policy.yaml'),
    ) as unknown as readonly PolicyObject[],
  'docs/policy.md': () =>
    (policyExamples() as unknown as readonly PolicyObject[]).toSorted((a, b) => rank(a) - rank(b)),
} as const

/**
 * A fixed order, so that moving an example to another page does not change what a seed generates.
 */
const ORDER = [
  'default',
  'agents',
  'canary',
  'patient',
  'told',
  'batch',
  'with-kured',
  'servers',
  'step-back',
  'announced',
  'catch-up',
]
const rank = ({ metadata }: PolicyObject): number => ORDER.indexOf(metadata.name)

function inPage(page: string): readonly PolicyObject[] {
  const yaml = snippets(page, read(page)).filter(
    ({ language, text }) => language === 'yaml' && text.includes('kind: RolloutPolicy'),
  )
  return yaml.flatMap(
    ({ where, text }) => objectsIn(where, text) as unknown as readonly PolicyObject[],
  )
}

export function withRecommended(d: Dice, scenario: Scenario): Scenario {
  const distro = scenario.machines[0]?.version.includes('+k3s') === true ? 'k3s' : 'rke2'
  const file = `examples/${distro}/by-version.yaml`
  const examples = objectsIn(file, read(file)) as unknown as readonly PlanObject[]
  // The examples say in a comment how to leave the drain out.
  const plans = examples.map((plan) => {
    const { drain, ...spec } = plan.spec
    return { ...plan, spec: d.chance(0.5) ? { ...spec, cordon: undefined, drain } : spec }
  })
  const source = d.pick([
    'docs/plans.md',
    'docs/plans.md',
    'examples/rollout-policy.yaml',
    'docs/policy.md',
    'docs/policy.md',
  ] as const)
  const policy = d.pick(POLICIES[source]().filter((one) => fits(one, plans)))
  const surroundings = surroundingsOf(policy.spec)
  const inWindow = policy.spec['windows'] !== undefined
  const machines = inWindow ? scenario.machines.slice(0, MOST_MACHINES) : scenario.machines
  return {
    ...scenario,
    machines,
    leftovers: scenario.leftovers.filter((machine) => machine < machines.length),
    plans,
    policies: [withShortSoak(policy)],
    secrets: [],
    channels: {},
    surroundings,
    happenings: scenario.happenings.filter(
      ({ action }) =>
        isPossible(action, plans, surroundings) &&
        !('machine' in action && action.machine >= machines.length),
    ),
    ...(inWindow ? { beginMs: SATURDAY } : {}),
  }
}

/** A simulation ends after some hours, so it would not see the end of a soak of days. */
function withShortSoak(policy: PolicyObject): PolicyObject {
  const release = policy.spec['release'] as { readonly soak?: string } | undefined
  return release?.soak === undefined
    ? policy
    : { ...policy, spec: { ...policy.spec, release: { ...release, soak: '12m' } } }
}

/**
 * The policy applies to one of the Plans, and asks for nothing that these worlds lack, such as
 * Prometheus or Ceph.
 */
function fits({ metadata, spec }: PolicyObject, plans: readonly PlanObject[]): boolean {
  if (spec['gates'] !== undefined || spec['planSelector'] !== undefined) return false
  const names = spec['planNames'] as readonly string[] | undefined
  return names === undefined
    ? metadata.name === 'default'
    : plans.some((plan) => names.includes(plan.metadata.name))
}

function surroundingsOf(spec: PolicyObject['spec']): Surroundings {
  return {
    slack: spec['notify'] !== undefined,
    hooks: spec['hooks'] !== undefined,
    kured: spec['coordinate'] !== undefined,
    snapshots: spec['etcdSnapshot'] !== undefined,
  }
}

/** What happens to Plans, policies and surroundings of the random world is left out. */
function isPossible(
  action: Action,
  plans: readonly PlanObject[],
  { kured, snapshots }: Surroundings,
): boolean {
  if (
    'policy' in action ||
    action.do === 'gateRed' ||
    action.do === 'rotateSecret' ||
    action.do === 'moveChannel'
  )
    return false
  if (action.do === 'kuredLock') return kured === true
  if (action.do === 'etcdSnapshot') return snapshots === true
  return !('plan' in action) || plans.some(({ metadata }) => metadata.name === action.plan)
}
