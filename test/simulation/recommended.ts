/**
 * The Plans of examples/ and the RolloutPolicies of the documentation, read from the files: what
 * people copy.
 */
import { fragmentsIn, objectsIn, read } from '../support/docs/snippets.ts'
import { rolloutPolicy } from '../support/policy.ts'
import type { Dice } from './dice.ts'
import type { Action, PlanObject, PolicyObject, Scenario, Surroundings } from './scenario.ts'

/**
 * Saturday, 20 minutes before the windows in the documentation open, which is at 22:00 in Berlin.
 */
const SATURDAY = Date.UTC(2026, 0, 3, 20, 40)

/** So many nodes are done in one such window. */
const MOST_MACHINES = 10

const inExample = (file: string) =>
  objectsIn(file, read(`examples/${file}`)) as unknown as readonly PolicyObject[]

/** The first fragment of the page that mentions `field`, as a policy with that name and scope. */
type Feature = readonly [page: string, field: string, name: string, scope: object]

function policyOf([page, field, name, scope]: Feature): PolicyObject {
  const fragment = fragmentsIn(`docs/${page}`).find((spec) =>
    JSON.stringify(spec).includes(`"${field}":`),
  )
  if (fragment === undefined) throw new Error(`docs/${page} has no fragment with ${field}`)
  return rolloutPolicy({ ...scope, ...fragment }, name)
}

const AGENTS = { planNames: ['agent-plan'] }

/** Their order decides what a seed generates. */
const FEATURES: readonly Feature[] = [
  ['reference/drains.md', 'freedByOperator', 'operators', AGENTS],
  ['reference/windows.md', 'windows', 'default', {}],
  ['reference/cluster-health.md', 'health', 'default', {}],
  ['policies.md', 'budget', 'agents', { ...AGENTS, after: ['server-plan'] }],
  ['policies.md', 'waves', 'canary', AGENTS],
  ['policies.md', 'drain', 'patient', AGENTS],
  ['policies.md', 'notify', 'told', AGENTS],
  ['reference/drains.md', 'rules', 'batch', AGENTS],
  ['reference/gates.md', 'kured', 'with-kured', AGENTS],
  ['policies.md', 'etcdSnapshot', 'servers', { planNames: ['server-plan'] }],
  ['reference/versions.md', 'allow', 'step-back', AGENTS],
  ['reference/gates.md', 'hooks', 'announced', AGENTS],
  ['plans.md', 'stepThroughMinors', 'catch-up', { planNames: ['server-plan', 'agent-plan'] }],
]

const POLICIES = {
  starter: () => inExample('cautious-policy.yaml'),
  example: () => inExample('rollout-policy.yaml'),
  feature: () => FEATURES.map(policyOf),
} as const

export function withRecommended(d: Dice, scenario: Scenario): Scenario {
  const distro = scenario.machines[0]?.version.includes('+k3s') === true ? 'k3s' : 'rke2'
  const file = `examples/${distro}/by-version.yaml`
  const examples = objectsIn(file, read(file)) as unknown as readonly PlanObject[]
  // The examples say in a comment how to leave the drain out.
  const plans = examples.map((plan) => {
    const { drain, ...spec } = plan.spec
    return { ...plan, spec: d.chance(0.5) ? { ...spec, cordon: undefined, drain } : spec }
  })
  const source = d.pick(['starter', 'starter', 'example', 'feature', 'feature'] as const)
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
