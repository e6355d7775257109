/** The parts of a scenario while world.ts builds it. */
import type { MachineSpec } from '../../src/sandbox/machines/model.ts'
import type { WorkloadSpec } from '../../src/sandbox/standard-cluster.ts'
import type {
  ChannelAnswer,
  Happening,
  PlanObject,
  PolicyObject,
  Surroundings,
} from './scenario.ts'

export interface PlanDraft {
  readonly plans: readonly PlanObject[]
  readonly secrets: readonly string[]
  readonly channels: Readonly<Record<string, ChannelAnswer>>
  /** The version that the Kubernetes Plans ask for. */
  readonly target: string
}

export interface PolicyDraft {
  readonly policies: readonly PolicyObject[]
  readonly happenings: readonly Happening[]
  /** The draft's machines with zone labels. */
  readonly machines: readonly MachineSpec[]
  /** The draft's Plans with labels for selectors, most of them with a higher concurrency. */
  readonly plans: readonly PlanObject[]
  /** Names of batch Jobs. */
  readonly batches: readonly string[]
  /** Additional workloads for drains to evict. */
  readonly workloads: readonly WorkloadSpec[]
  readonly surroundings: Surroundings
}

/** What plans.ts and happenings.ts need to know of the scenario. */
export interface Draft {
  readonly seed: number
  readonly distro: 'rke2' | 'k3s'
  readonly machines: readonly MachineSpec[]
  readonly calmMs: number
}
