/**
 * Makes random worlds more like real clusters. Each kind of likeness has its own random source, so
 * that a change of one leaves the other worlds as they are.
 */
import { seededRandom } from '../../src/base/random.ts'
import { rolloutPolicy } from '../support/policy.ts'
import { MINUTE } from '../support/time.ts'
import { dice, type Dice } from './dice.ts'
import { withNamesakes } from './namesakes.ts'
import { withRecommended } from './recommended.ts'
import { withReleases } from './releases.ts'
import type { Happening, Scenario } from './scenario.ts'
import {
  withNoDeadline,
  withNoSpareNode,
  withOwnCommand,
  withScheduledReboot,
} from './script-plans.ts'
import { withSupervisionOfSeed } from './supervision.ts'
import { makeScenario } from './world.ts'

interface Kind {
  readonly name: string
  /** Share of the worlds that it is tried on. */
  readonly part: number
  readonly salt: number
  /** Returns the world as it is when the kind does not fit. */
  readonly make: (d: Dice, scenario: Scenario) => Scenario
}

const KINDS: readonly Kind[] = [
  { name: 'recommended', part: 0.1, salt: 0x2ec03, make: withRecommended },
  { name: 'no deadline', part: 0.3, salt: 0xdeae6, make: withNoDeadline },
  { name: 'scheduled reboot', part: 0.15, salt: 0x5c4f9, make: withScheduledReboot },
  { name: 'own command', part: 0.12, salt: 0x70021, make: withOwnCommand },
  { name: 'no spare node', part: 0.045, salt: 0xa1051, make: withNoSpareNode },
  { name: 'releases', part: 0.55, salt: 0x2e1fc, make: withReleases },
  { name: 'machine clocks', part: 0.2, salt: 0xc10c4, make: withClocks },
  { name: 'switched off', part: 0.15, salt: 0x0ff, make: withSwitchedOff },
  { name: 'unyielding budget', part: 0.07, salt: 0xbd6e7, make: withUnyielding },
  { name: 'retried failure', part: 0.35, salt: 0x2e721, make: withRetriedFailure },
  { name: 'early faults', part: 0.3, salt: 0xee08, make: withEarlyFaults },
  // Last, because it renames what the others have made.
  { name: 'namesakes', part: 0.15, salt: 0x4a3e5, make: withNamesakes },
]

/** The names of all kinds. */
export const LIKENESS = KINDS.map(({ name }) => name)

/** Makes the world of a seed. The same seed always gives the same world. */
export function makeWorld(seed: number): Scenario {
  const plain = makeScenario(seed)
  const world = KINDS.reduce((before, { name, part, salt, make }) => {
    const d = dice(seededRandom(seed ^ salt))
    if (!d.chance(part)) return before
    const made = make(d, before)
    return made === before ? before : { ...made, likeness: [...(before.likeness ?? []), name] }
  }, plain)
  // Releases come only on top of another kind, so that enough worlds stay plain.
  return withSupervisionOfSeed(world.likeness?.join() === 'releases' ? plain : world)
}

/** By chance alone, hardly any Job fails under a policy that retries it before an operator does. */
function withRetriedFailure(d: Dice, scenario: Scenario): Scenario {
  const { policies, likeness = [] } = scenario
  // Only on top of another kind, so that enough worlds stay plain.
  if (policies.length > 0 || likeness.length === 0 || likeness.includes('releases')) return scenario
  const failure = { retries: d.int(1, 2), backoff: { base: '30s', cap: '3m' } }
  const action = { do: 'failProgram', machine: 0, times: 5 } as const
  return {
    ...scenario,
    policies: [rolloutPolicy({ failure })],
    happenings: [{ atMs: 0, action }, ...scenario.happenings],
    eagerOperator: false,
  }
}

/**
 * Few nodes need a Job before their cordon, and it takes seconds, so faults at random times hardly
 * ever meet a node that is claimed or being prepared.
 */
function withEarlyFaults(_: Dice, scenario: Scenario): Scenario {
  const { rates, likeness = [] } = scenario
  // Only on top of another kind, so that enough worlds stay plain.
  if (likeness.length === 0 || likeness.includes('releases')) return scenario
  if (Object.keys(rates).length === 0) return scenario
  const ambushes = (['claim', 'prepare', 'prepare'] as const).map((on): Happening => {
    const ambush = { on, delayMs: 0, strike: 'everyFault', late: false, other: 0 } as const
    return { atMs: 0, action: { do: 'ambush', ambush } }
  })
  const prepare = { image: 'busybox:1', command: ['true'] }
  const plans = scenario.plans.map((plan) => ({ ...plan, spec: { prepare, ...plan.spec } }))
  return { ...scenario, plans, happenings: [...ambushes, ...scenario.happenings] }
}

/** The clocks of some machines are wrong by up to ten minutes. */
function withClocks(d: Dice, scenario: Scenario): Scenario {
  const machines = scenario.machines.map((spec) =>
    d.chance(0.5) ? { ...spec, clockAheadMs: d.int(-10, 10) * MINUTE } : spec,
  )
  return { ...scenario, machines }
}

/**
 * Some machines have been off for weeks. Most never come back, others do during the rollout. One
 * server always remains.
 */
function withSwitchedOff(d: Dice, scenario: Scenario): Scenario {
  const { machines, calmMs } = scenario
  const part = d.pick([0.1, 0.2, 0.5])
  const off = machines.flatMap(({ role }, machine) =>
    machine > 0 && d.chance(role === 'server' ? 0.15 : part)
      ? [{ machine, ...(d.chance(0.4) ? { backAtMs: d.int(1, calmMs / MINUTE) * MINUTE } : {}) }]
      : [],
  )
  if (off.length === 0) return scenario
  const missed = new Set(off.map(({ machine }) => machine))
  const older = machines.map((spec, index) =>
    missed.has(index)
      ? { ...spec, version: spec.version.replace(/^v1\.33\.\d+/, 'v1.33.1') }
      : spec,
  )
  return { ...scenario, machines: older, switchedOff: off }
}

/** A workload whose budget requires all of its pods, and whose owner cannot be reached. */
function withUnyielding(d: Dice, scenario: Scenario): Scenario {
  if (!scenario.plans.some(({ spec }) => spec['drain'] !== undefined)) return scenario
  const replicas = d.int(1, 2)
  const workload = { name: 'unyielding', replicas, minAvailable: replicas }
  return { ...scenario, workloads: [...scenario.workloads, workload], unyielding: [workload.name] }
}
