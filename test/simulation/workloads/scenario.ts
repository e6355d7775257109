/** What a seed consists of. */
import { seededRandom } from '../../../src/base/random.ts'
import { dice as diceFrom } from '../dice.ts'
import {
  type Application,
  applicationsFor,
  entangledApplicationsFor,
  withDependencies,
} from './applications.ts'

const PASSING = [
  'scale',
  'deploy',
  'delete application',
  'crash',
  'outage',
  'pause',
  'abort',
] as const
const FINAL = ['delete Plans', 'uninstall', 'uninstall now'] as const
export const DISTURBANCES = [...PASSING, ...FINAL]

export interface Disturbance {
  readonly kind: (typeof DISTURBANCES)[number]
  /** It follows the next such write of the controller. */
  readonly after: 'cordon' | 'detach' | 'eviction'
  readonly delayMs: number
  /** For `scale`. Default: a random number. */
  readonly replicas?: number | undefined
  /** For `pause`. Default: a random time. */
  readonly pauseMs?: number
  /** Default: the one whose pod was moved. */
  readonly application?: string
}

export interface WorkloadScenario {
  readonly seed: number
  readonly mode: 'Protect' | 'Report'
  readonly agents: number
  readonly concurrency: number
  readonly plans: 'Agents' | 'ServerAndAgents' | 'TwoPools'
  readonly release: 'Good' | 'BreaksNewPods'
  /** Default `Patch`. */
  readonly step?: 'Patch' | 'Minor'
  /** A rollout that drains nothing for this long counts as stopped. */
  readonly idleMs: number
  readonly hasApiFaults: boolean
  readonly applications: readonly Application[]
  readonly disturbances: readonly Disturbance[]
}

export function workloadScenarioOf(seed: number): WorkloadScenario {
  const dice = diceFrom(seededRandom(seed ^ 0x3a9c10ad))
  const agents = dice.pick([2, 2, 2, 2, 3, 3, 3, 4, 5])
  const choices = applicationsFor(dice, agents + 1)
  const applications = new Set([
    ...choices.filter(({ name }) => name === 'single'),
    ...Array.from({ length: dice.int(1, 3) }, () => dice.pick(choices)),
  ])
  const kinds = [
    ...Array.from({ length: dice.int(0, 3) }, () => dice.pick(PASSING)),
    ...(dice.chance(0.25) ? [dice.pick(FINAL)] : []),
  ]
  const isGood = dice.chance(0.8)
  const plain: WorkloadScenario = {
    seed,
    mode: 'Protect',
    agents,
    concurrency: dice.int(1, 3),
    plans: dice.pick(['Agents', 'ServerAndAgents', 'TwoPools']),
    release: isGood ? 'Good' : 'BreaksNewPods',
    // Waiting is most of a seed's cost, so few bad releases outlast the deadline for a workload.
    idleMs: isGood || dice.chance(0.15) ? 720_000 : 90_000,
    hasApiFaults: dice.chance(0.3),
    applications: [...applications],
    disturbances: kinds.map((kind) => ({
      kind,
      after: dice.pick(['cordon', 'detach', 'detach', 'eviction']),
      delayMs: dice.pick([0, dice.int(0, 3000), dice.int(0, 10_000)]),
    })),
    step: dice.chance(0.2) ? 'Minor' : 'Patch',
  }
  if (dice.chance(0.5)) return plain
  const entangled = entangledApplicationsFor(dice, agents + 1)
  const added = new Set(Array.from({ length: dice.int(1, 2) }, () => dice.pick(entangled)))
  return {
    ...plain,
    applications: withDependencies(dice, [...added, ...plain.applications.slice(0, 2)]),
  }
}
