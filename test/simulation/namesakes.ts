/** Names as real clusters have them: long, alike, and used twice. */
import type { Dice } from './dice.ts'
import type { Scenario } from './scenario.ts'

const HOSTNAME = 'kubernetes.io/hostname'

/**
 * Names of Jobs are cut at the node name's first dot, and after 57 characters. A label's value has
 * 63 at most.
 */
const MACHINE_NAMES = [
  (i: number) => `node.store${i}.example.org`,
  (i: number) => `edge-gateway-of-the-northern-logistics-centre-hall-seven-${i}`,
]

const PLAN_PREFIX = 'quarterly-upgrade-of-the-northern-region-'

export function withNamesakes(d: Dice, scenario: Scenario): Scenario {
  return d.pick([likeMachines, likeMachines, sameHostname, longPlans, twinPlan])(d, scenario)
}

function likeMachines(d: Dice, scenario: Scenario): Scenario {
  const nameOf = d.pick(MACHINE_NAMES)
  return renamed(
    scenario,
    new Map(scenario.machines.map(({ name }, index) => [name, nameOf(index + 1)])),
  )
}

/** A machine was cloned, and kept the label of the first. */
function sameHostname(d: Dice, scenario: Scenario): Scenario {
  const agents = scenario.machines.filter(({ role }) => role === 'agent')
  if (agents.length < 2) return scenario
  const [original, clone] = [d.pick(agents.slice(1)), agents[0]]
  const machines = scenario.machines.map((spec) =>
    spec === clone ? { ...spec, labels: { ...spec.labels, [HOSTNAME]: original.name } } : spec,
  )
  return { ...scenario, machines }
}

/** With the names of its policies. `default` has a meaning and stays. */
function longPlans(_d: Dice, scenario: Scenario): Scenario {
  const names = [...scenario.plans, ...scenario.policies]
    .map(({ metadata }) => metadata.name)
    .filter((name) => name !== 'default')
  return renamed(scenario, new Map(names.map((name) => [name, `${PLAN_PREFIX}${name}`])))
}

/**
 * Somebody has left a Plan of the same name, with another version, in a namespace that is not the
 * controller's.
 */
function twinPlan(d: Dice, scenario: Scenario): Scenario {
  const { metadata, spec } = d.pick(scenario.plans)
  const twin = {
    ...d.pick(scenario.plans),
    metadata: { ...metadata, namespace: 'cattle-system' },
    spec: { ...spec, version: 'v1.33.1+rke2r1' },
  }
  return { ...scenario, elsewhere: [twin] }
}

/**
 * Replaces names wherever they stand for themselves, also in Plans' arguments and in happenings.
 */
function renamed(scenario: Scenario, names: ReadonlyMap<string, string>): Scenario {
  return JSON.parse(JSON.stringify(scenario), (_key, value: unknown) =>
    typeof value === 'string' ? (names.get(value) ?? value) : value,
  ) as Scenario
}
