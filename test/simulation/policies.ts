import { seededRandom } from '../../src/base/random.ts'
import { rolloutPolicy } from '../support/policy.ts'
import { MINUTE } from '../support/time.ts'
import { dice, type Dice } from './dice.ts'
import type { Draft, PlanDraft, PolicyDraft } from './draft.ts'
import { withDrains } from './policy-drains.ts'
import { withSurroundings } from './policy-surroundings.ts'
import type { Action, Happening, PolicyObject } from './scenario.ts'
import { WEBHOOKS } from './webhooks.ts'

const ZONE = 'topology.kubernetes.io/zone'

const ZONES = ['a', 'b', 'c'] as const

const LABELS = { rollout: 'careful' }

/** When every world starts. Exclusions need dates. */
const BEGIN = Date.UTC(2026, 0, 1)

const PART_OF_WORLDS = 0.4

/**
 * One in so many worlds with policies has webhooks. It is chosen by the seed's number, so that the
 * other worlds do not change.
 */
const WEBHOOKS_EVERY = 7

/**
 * Closed for 8 of every 20 minutes in the first hour, then open for the rest of the world's time.
 */
export const WINDOWS = [
  { start: '*/20 0 * * *', duration: '12m' },
  { start: '0 1 * * *', duration: '22h' },
]

const BERLIN_WINDOWS = [
  { start: '*/20 1 * * *', duration: '12m', timeZone: 'Europe/Berlin' },
  { start: '0 2 * * *', duration: '22h', timeZone: 'Europe/Berlin' },
]

/**
 * RolloutPolicies, and what operators do to them. They have their own random source: changes here
 * do not change the rest of a seed's world.
 */
export function makePolicies(
  draft: Draft,
  { plans, target }: PlanDraft,
  chaos: boolean,
): PolicyDraft {
  const d = dice(seededRandom(draft.seed ^ 0x9011c))
  if (!d.chance(PART_OF_WORLDS))
    return {
      policies: [],
      happenings: [],
      machines: draft.machines,
      plans,
      batches: [],
      workloads: [],
      surroundings: {},
    }
  const machines = draft.machines.map((spec) =>
    d.chance(0.95) ? { ...spec, labels: { ...spec.labels, [ZONE]: d.pick(ZONES) } } : spec,
  )
  const hurried = plans.map((plan) => ({
    ...plan,
    metadata: { ...plan.metadata, labels: LABELS },
    spec: d.chance(0.7) ? { ...plan.spec, concurrency: d.pick([3, 5, 8]) } : plan.spec,
  }))
  const names = plans.map((plan) => plan.metadata.name)
  const policies = makeObjects(d, names, target).map((one) =>
    draft.seed % WEBHOOKS_EVERY === 0 ? telling(one, draft.seed) : one,
  )
  const happenings = chaos && d.chance(0.7) ? makeHappenings(d, draft, policies, names) : []
  const drains = withDrains(draft.seed, {
    policies,
    happenings,
    machines,
    plans: hurried,
    batches: [],
    workloads: [],
    surroundings: {},
  })
  return withSurroundings(draft, drains, chaos)
}

function makeObjects(
  d: Dice,
  planNames: readonly string[],
  target: string,
): readonly PolicyObject[] {
  switch (d.pick(['names', 'names', 'selector', 'default', 'two'] as const)) {
    case 'names':
      return [policy('careful', { planNames, ...makeSpec(d, planNames, target) })]
    case 'selector':
      return [
        policy('careful', {
          planSelector: { matchLabels: LABELS },
          ...makeSpec(d, planNames, target),
        }),
      ]
    case 'default':
      return [policy('default', makeSpec(d, planNames, target))]
    case 'two':
      return [
        policy('first', { planNames: planNames.slice(0, 1), ...makeSpec(d, planNames, target) }),
        policy('default', makeSpec(d, planNames, target)),
      ]
  }
}

/** Adds a webhook that answers in one of the known ways, and one whose Secret does not exist. */
function telling(one: PolicyObject, seed: number): PolicyObject {
  const url = dice(seededRandom(seed ^ 0x3007)).pick(Object.values(WEBHOOKS))
  return {
    ...one,
    spec: { ...one.spec, notify: [{ url }, { secretRef: { name: 'gone', key: 'url' } }] },
  }
}

function policy(name: string, spec: Readonly<Record<string, unknown>>): PolicyObject {
  return rolloutPolicy(spec, name)
}

function makeSpec(
  d: Dice,
  planNames: readonly string[],
  target: string,
): Readonly<Record<string, unknown>> {
  const budget = {
    ...(d.chance(0.6)
      ? { maxUnavailable: d.chance(0.04) ? 0 : d.pick([1, 2, '10%', '34%', '50%']) }
      : {}),
    ...(d.chance(0.4) ? { spread: [makeSpread(d)] } : {}),
    ...(d.chance(0.3) ? { alreadyUnavailable: d.pick(['Skip', 'Last', 'Include']) } : {}),
  }
  return {
    ...(d.chance(0.7) && Object.keys(budget).length > 0 ? { budget } : {}),
    ...(d.chance(0.25) ? { windows: d.chance(0.3) ? BERLIN_WINDOWS : WINDOWS } : {}),
    ...(d.chance(0.15) ? { exclusions: [makeExclusion(d)] } : {}),
    ...(d.chance(0.2) ? { soak: d.pick(['20s', '2m']) } : {}),
    ...(d.chance(0.4) ? { waves: makeWaves(d) } : {}),
    ...(d.chance(0.5) ? { failure: makeFailure(d) } : {}),
    ...(d.chance(0.3) ? { verify: { minReadySeconds: d.pick([0, 5]), timeout: '4m' } } : {}),
    ...(planNames.includes('server-plan') && d.chance(0.25) ? { after: ['server-plan'] } : {}),
    // Drover refuses the step to etcd 3.6 for members as old as these, unless the policy allows it.
    ...(target.startsWith('v1.34.') && d.chance(0.8)
      ? { versionPath: { allow: [`v1.33.3+${target.replace(/.*\+/, '')}>${target}`] } }
      : {}),
  }
}

function makeSpread(d: Dice): object {
  const domains = d.pick(['Any', 'Sequential'])
  const limit = domains === 'Any' || d.chance(0.5) ? { maxUnavailable: d.pick([1, 2, '50%']) } : {}
  return { topologyKey: ZONE, domains, ...limit }
}

function makeExclusion(d: Dice): object {
  const from = d.int(0, 25) * MINUTE
  const time = (ms: number) => new Date(BEGIN + ms).toISOString()
  return { from: time(from), to: time(from + d.int(8, 15) * MINUTE), reason: 'freeze' }
}

function makeWaves(d: Dice): readonly object[] {
  const soak = () => (d.chance(0.4) ? { soak: d.pick(['1m', '4m']) } : {})
  const approval = () => (d.chance(0.4) ? { approval: 'Manual' } : {})
  return d.pick([
    () => [{ name: 'canary', size: 1, ...soak(), ...approval() }],
    () => [
      { name: 'some', size: '25%', ...soak() },
      { name: 'more', size: '50%', maxUnavailable: 1, ...approval() },
    ],
    () => [
      { name: 'zone-a', nodeSelector: { matchLabels: { [ZONE]: 'a' } }, ...soak(), ...approval() },
    ],
    () => [
      {
        name: 'two-of-b',
        size: 2,
        nodeSelector: { matchExpressions: [{ key: ZONE, operator: 'In', values: ['b'] }] },
        ...approval(),
      },
    ],
  ])()
}

function makeFailure(d: Dice): object {
  return {
    retries: d.pick([0, 1, 2]),
    backoff: { base: d.pick(['30s', '1m']), cap: '3m' },
    maxFailures: d.pick([1, 1, 2, 3, '50%']),
    ...(d.chance(0.4) ? { uncordonOnFailure: d.pick(['IfUnchanged', 'Never', 'Always']) } : {}),
  }
}

function makeHappenings(
  d: Dice,
  draft: Draft,
  policies: readonly PolicyObject[],
  planNames: readonly string[],
): readonly Happening[] {
  return Array.from({ length: d.int(1, 4) }, (): Happening => {
    const { metadata, spec } = d.pick(policies)
    const { name } = metadata
    const undoAfterMs = d.pick([20_000, 4 * MINUTE, 10 * MINUTE])
    const action = d.pick<() => Action>([
      () => ({ do: 'pausePolicy', policy: name, undoAfterMs }),
      () => ({
        do: 'editPolicy',
        policy: name,
        spec: { budget: limitOf(spec['budget'], d.pick([1, 2, '50%', null])) },
      }),
      () => ({
        do: 'editPolicy',
        policy: name,
        spec: d.pick([
          { soak: '1m' },
          { waves: null },
          { failure: { retries: 1, maxFailures: 2 } },
        ]),
      }),
      () => ({
        do: 'deletePolicy',
        policy: name,
        ...(d.chance(0.7) ? { againAfterMs: undoAfterMs } : { plans: planNames }),
      }),
      () => ({ do: 'breakPolicy', policy: name, windows: spec['windows'] ?? null, undoAfterMs }),
      () => ({ do: 'rivalPolicy', policy: policyRival(spec, planNames), undoAfterMs }),
    ])()
    return { atMs: Math.floor(draft.calmMs * 0.9 * d.random() ** 2), action }
  })
}

/**
 * As a merge patch. A budget without any field left is removed as a whole, because an empty one is
 * invalid.
 */
function limitOf(budget: unknown, maxUnavailable: number | string | null): object | null {
  const others = Object.keys((budget ?? {}) as object).filter((field) => field !== 'maxUnavailable')
  return maxUnavailable === null && others.length === 0 ? null : { maxUnavailable }
}

/** Another policy that names one of the Plans, and so conflicts. */
function policyRival(
  spec: Readonly<Record<string, unknown>>,
  planNames: readonly string[],
): PolicyObject {
  return policy('rival', {
    planNames: planNames.slice(0, 1),
    budget: spec['budget'] ?? { maxUnavailable: 1 },
  })
}
