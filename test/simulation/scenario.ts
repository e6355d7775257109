/**
 * A world as plain data: what exists at the start, and what happens when. world.ts makes it from a
 * seed, run.ts plays it. Times are virtual milliseconds after the controllers start.
 */
import type { FaultKind } from '../../src/sandbox/faults.ts'
import type { BadRelease, MachineSpec } from '../../src/sandbox/machines/model.ts'
import type { WorkloadSpec } from '../../src/sandbox/standard-cluster.ts'

export const NAMESPACE = 'system-upgrade'

export interface PlanObject {
  readonly apiVersion: 'upgrade.cattle.io/v1'
  readonly kind: 'Plan'
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string>>
  }
  readonly spec: Readonly<Record<string, unknown>>
}

export interface PolicyObject {
  readonly apiVersion: 'drover.io/v1alpha1'
  readonly kind: 'RolloutPolicy'
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: Readonly<Record<string, unknown>>
}

/**
 * Something that an operator, a machine or the network does. Machines and controllers are given by
 * index.
 */
export type Action =
  // controllers
  | { readonly do: 'crashController'; readonly controller: number; readonly backAfterMs: number }
  | {
      readonly do: 'crashAroundWrite'
      readonly controller: number
      readonly write: number
      readonly side: 'crashBefore' | 'crashAfter'
      readonly backAfterMs: number
    }
  | { readonly do: 'stallController'; readonly controller: number; readonly ms: number }
  | { readonly do: 'apiOutage'; readonly ms: number; readonly followedBy?: readonly FaultKind[] }
  | { readonly do: 'compact' }
  | { readonly do: 'silentWatches' }
  // machines
  | { readonly do: 'powerCut'; readonly machine: number; readonly ms: number }
  | { readonly do: 'reboot'; readonly machine: number }
  | { readonly do: 'flap'; readonly machine: number; readonly times: number }
  | { readonly do: 'notReady'; readonly machine: number; readonly ms: number }
  | { readonly do: 'removeMachine'; readonly machine: number; readonly deleteNodeAfterMs: number }
  | { readonly do: 'recreateMachine'; readonly machine: number }
  | { readonly do: 'slowKubelet'; readonly machine: number; readonly ms: number }
  | { readonly do: 'failProgram'; readonly machine: number; readonly times: number }
  | { readonly do: 'dieAfterReplace'; readonly machine: number; readonly times: number }
  | { readonly do: 'hangProgram'; readonly machine: number }
  | { readonly do: 'badRelease'; readonly version: string; readonly how: BadRelease }
  /** All images of new control planes take this long to pull. */
  | { readonly do: 'slowRegistry'; readonly ms: number }
  | { readonly do: 'imageMissing'; readonly image: string; readonly ms: number }
  // triggered by a controller's write: see Ambush
  | { readonly do: 'ambush'; readonly ambush: Ambush }
  // operators
  | {
      readonly do: 'editPlan'
      readonly plan: string
      readonly spec: Readonly<Record<string, unknown>>
    }
  | { readonly do: 'deletePlan'; readonly plan: string; readonly againAfterMs?: number }
  | {
      readonly do: 'annotatePlan'
      readonly plan: string
      readonly annotation: 'paused' | 'retry'
      readonly value: string
      readonly undoAfterMs?: number
    }
  | { readonly do: 'abortPlan'; readonly plan: string; readonly undoAfterMs: number }
  | { readonly do: 'holdNode'; readonly machine: number; readonly undoAfterMs: number }
  | { readonly do: 'holdNamespace'; readonly undoAfterMs: number }
  | { readonly do: 'cordon'; readonly machine: number; readonly undoAfterMs?: number }
  | { readonly do: 'uncordon'; readonly machine: number }
  | { readonly do: 'recordon'; readonly machine: number }
  | { readonly do: 'taint'; readonly machine: number; readonly undoAfterMs?: number }
  | {
      readonly do: 'disableNode'
      readonly machine: number
      readonly plan: string
      readonly undoAfterMs?: number
    }
  | { readonly do: 'rotateSecret'; readonly name: string }
  | { readonly do: 'deleteJob' }
  /** Sets drover.io/start on every Plan that follows a channel. */
  | { readonly do: 'startRelease'; readonly version: string; readonly inWindow: boolean }
  /** `options` follow the step in the annotation, such as `/window`. */
  | {
      readonly do: 'rollBack'
      readonly plan: string
      readonly from: string
      readonly to: string
      readonly options: string
    }
  // release channels
  | { readonly do: 'moveChannel'; readonly url: string; readonly answer: ChannelAnswer }
  /** The channel gives this answer for `ms`, from the next request on. */
  | {
      readonly do: 'disturbChannel'
      readonly url: string
      readonly answer: ChannelAnswer
      readonly ms: number
    }
  /**
   * The happenings count their time from when the first node begins its upgrade to the version,
   * the first one runs it, or all do. They may come after the calm.
   */
  | {
      readonly do: 'awaitRollout'
      readonly version: string
      readonly until: 'begin' | 'first' | 'done'
      readonly happenings: readonly Happening[]
    }
  // charts and workloads in kube-system
  | {
      readonly do: 'breakAddOn' | 'repairAddOn'
      readonly addOn: 'Deployment' | 'Job' | 'Calico' | 'Removal' | 'Agent' | 'Application'
    }
  // what policies look at
  | { readonly do: 'gateRed'; readonly object: string; readonly undoAfterMs: number }
  | { readonly do: 'turnGate'; readonly object: string; readonly state: 'red' | 'green' }
  | { readonly do: 'kuredLock'; readonly holder: string; readonly undoAfterMs: number }
  | { readonly do: 'etcdSnapshot'; readonly usable: boolean }
  // operators, on RolloutPolicies
  | {
      readonly do: 'editPolicy'
      readonly policy: string
      readonly spec: Readonly<Record<string, unknown>>
    }
  | { readonly do: 'pausePolicy'; readonly policy: string; readonly undoAfterMs: number }
  /** Makes the policy invalid until its own `windows` are restored. */
  | {
      readonly do: 'breakPolicy'
      readonly policy: string
      readonly windows: unknown
      readonly undoAfterMs: number
    }
  /** Creates another policy that names one of the Plans. */
  | { readonly do: 'rivalPolicy'; readonly policy: PolicyObject; readonly undoAfterMs: number }
  /**
   * Deletes the policy. Either it is created again, or these Plans are allowed at once to continue
   * without it.
   */
  | { readonly do: 'deletePolicy'; readonly policy: string; readonly againAfterMs: number }
  | { readonly do: 'deletePolicy'; readonly policy: string; readonly plans: readonly string[] }

/**
 * Waits for the next write of a kind that a controller makes for some node, and strikes `delayMs`
 * later: at that node, its Plan, or another server. Random times rarely hit the few milliseconds
 * that matter.
 */
export interface Ambush {
  readonly on: 'dryRun' | 'claim' | 'work' | 'prepare' | 'cordon' | 'evict' | 'begin' | 'run'
  readonly delayMs: number
  readonly strike: (typeof STRIKES)[number] | 'everyFault'
  /** The controllers' watches of nodes and Plans report the strike late. */
  readonly late: boolean
  /** Index into the other servers, modulo their number. */
  readonly other: number
}

export const STRIKES = [
  'recordon',
  'uncordon',
  'powerCut',
  'reboot',
  'holdNode',
  'pausePlan',
  'abortPlan',
  'deletePlan',
  'cordonOther',
  'notReadyOther',
  'powerCutOther',
  'silentWatches',
  'stallController',
  'stallController',
  'failProgram',
  'failProgram',
  'dieAfterReplace',
  'hangProgram',
] as const

export type ChannelAnswer =
  | { readonly redirect: string }
  | { readonly status: number; readonly body: string }
  | 'down'

export interface Happening {
  readonly atMs: number
  readonly action: Action
}

/** What policies look at outside of Drover. */
export interface Surroundings {
  /** Names of the ConfigMaps that gates look at. */
  readonly gateObjects?: readonly string[]
  /** Hooks are acknowledged, sooner or later, or always soon. */
  readonly hooks?: boolean | 'soon'
  readonly kured?: boolean
  /** The cluster lists its etcd snapshots. */
  readonly snapshots?: boolean
  /** The Secret with a webhook's URL that the manual creates. */
  readonly slack?: boolean
  /** A workload in kube-system was broken before. */
  readonly brokenAddOn?: boolean
}

export interface Scenario {
  readonly seed: number
  readonly machines: readonly MachineSpec[]
  /** Some PodDisruptionBudgets allow no eviction. An operator relaxes all of them at `calmMs`. */
  readonly workloads: readonly WorkloadSpec[]
  readonly plans: readonly PlanObject[]
  /** Names of batch Jobs, whose pods complete by themselves. */
  readonly batches: readonly string[]
  readonly surroundings: Surroundings
  /** Created before the controllers start. */
  readonly policies: readonly PolicyObject[]
  /**
   * Machine indexes of nodes that a former SUC left in `status.applying` of the first Plan,
   * cordoned if that Plan cordons or drains.
   */
  readonly leftovers: readonly number[]
  /** An operator requests retries of failed nodes even while faults go on. */
  readonly eagerOperator: boolean
  /** No operator ever requests a retry, so no upgrade may fail. */
  readonly unattended?: boolean
  readonly secrets: readonly string[]
  readonly channels: Readonly<Record<string, ChannelAnswer>>
  readonly controllers: readonly { readonly skewMs: number; readonly startMs: number }[]
  /** Until `calmMs` each controller has a Lease of its own, so all of them lead at once. */
  readonly splitBrain: boolean
  /** Environment variables of every controller, as the Deployment would set them. */
  readonly env: Readonly<Record<string, string>>
  /** Probability of each fault, until `calmMs`. */
  readonly rates: Partial<Readonly<Record<FaultKind, number>>>
  /** Probability that a controller dies around one of its writes, until `calmMs`. */
  readonly crashRate: number
  readonly happenings: readonly Happening[]
  /**
   * From then on nothing fails any more, and everything that was broken is repaired, except what
   * the fields below say.
   */
  readonly calmMs: number
  /** Machines that were switched off weeks before. Without `backAtMs` they never come back. */
  readonly switchedOff?: readonly SwitchedOff[]
  /** Names of workloads whose PodDisruptionBudget allows no eviction, and is never relaxed. */
  readonly unyielding?: readonly string[]
  /** Plans in namespaces that the controllers have to leave alone. */
  readonly elsewhere?: readonly PlanObject[]
  /** Start of the wall time. Default: the sandbox's, a Thursday at midnight UTC. */
  readonly beginMs?: number
  /** What this world was given by realistic.ts, for the counters. */
  readonly likeness?: readonly string[]
}

export interface SwitchedOff {
  readonly machine: number
  readonly backAtMs?: number
}
