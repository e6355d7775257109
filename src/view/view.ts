/**
 * What people see of the rollouts of a cluster: `drover status -o json`. Terminal and page draw
 * this and nothing else. All times are those of Kubernetes, in UTC.
 */
import type { NodeCounts } from '../api/plan.ts'
import type { EndedBy } from '../api/reasons.ts'
import type { Phase } from '../rollout/reconcile/decision.ts'

export interface View {
  /** When it was put together. */
  readonly now: string
  /** The kubeconfig's context; missing in a pod. */
  readonly cluster?: string
  /**
   * Calls `drover` in the pod of the controller that these Plans have, as in
   * `kubectl drover explain node NAME`.
   */
  readonly command: string
  /**
   * The oldest version that a node still runs, or ran before the rollout, and the one that is
   * rolled out, as `v1.33.4`.
   */
  readonly from?: string
  readonly to?: string
  /** What to tell people, the most important first. Never empty. */
  readonly say: readonly [Notice, ...Notice[]]
  readonly end?: End
  /**
   * Set instead of `end` while the first notice has a `situation` whose end cannot be estimated.
   */
  readonly endUnknown?: true
  /**
   * With `end`: how many nodes are not expected to be upgraded by then. Missing when there are
   * none.
   */
  readonly leftOut?: number
  /** Of all Plans together. A node that several of them select counts once. */
  readonly nodeCounts: NodeCounts
  readonly plans: readonly PlanRow[]
  /**
   * In the order in which they are taken. Missing when there are more than 40: then there are
   * `groups`.
   */
  readonly nodes?: readonly NodeRow[]
  readonly groups?: readonly Group[]
  /**
   * All pending nodes that have a blocker of their own, also when there are `groups`. Missing when
   * there are none.
   */
  readonly skipped?: readonly SkippedNode[]
}

export interface SkippedNode {
  readonly name: string
  readonly plan: string
  /** One of HOLD_REASONS. */
  readonly reason: string
  readonly endedBy: EndedBy
  readonly message: string
}

/**
 * What the view has observed itself, as opposed to the reasons that the controller reports.
 * docs/guide.md describes each.
 */
export type Situation =
  | 'Unreachable'
  | 'NoController'
  | 'NoLeader'
  | 'ServerDown'
  | 'NodeDown'
  | 'NotUpgraded'
  | 'Overdue'
  | 'ServerUpgrading'

export type Role = 'control-plane' | 'etcd'

export interface Notice {
  readonly situation?: Situation
  /**
   * With `situation`: the status of the Ready condition of `node`, and its roles if it is a server.
   */
  readonly ready?: 'True' | 'False' | 'Unknown'
  readonly roles?: readonly Role[]
  /** Latest time at which the upgrade of `node` is marked as failed if nothing changes. */
  readonly failsAt?: string
  /** One of HOLD_REASONS. Missing when nothing is in the way, and with `situation`. */
  readonly reason?: string
  readonly endedBy?: EndedBy
  /** The upgrade of `node` failed. */
  readonly failed?: true
  readonly node?: string
  /** Other nodes that the same budget blocks, or that are in the same situation. */
  readonly alsoNodes?: readonly string[]
  readonly since?: string
  /** When time ends it. */
  readonly retryAt?: string
  /** The object in the way, as `kind/namespace/name`. */
  readonly blockedBy?: string
  /** A short sentence. */
  readonly text: string
  /** What else to know, in one or two sentences. */
  readonly more?: string
  /** An excerpt of the upgrade's log. */
  readonly log?: string
  /** What to do, and the command for it. */
  readonly run?: readonly (readonly [what: string, command: string])[]
}

/**
 * When all is done: at a time; or so many minutes after what `after` names, such as `approval`.
 * When it is done: when, and how long it took.
 */
export type End =
  | { readonly at: string; readonly minutes?: number }
  | { readonly minutes: number; readonly after: string }

export interface PlanRow {
  readonly name: string
  readonly concurrency: number
  readonly nodeCounts: NodeCounts
  /** Names of its waves, in order. Nodes of no wave come last. */
  readonly waves?: readonly string[]
}

export interface NodeRow {
  readonly name: string
  readonly plan: string
  readonly wave?: string
  readonly phase: Phase
  /** What a pending node waits for, as one of HOLD_REASONS, and what ends the wait. */
  readonly reason?: string
  readonly endedBy?: EndedBy
  /** The reason is the node's own, so the Plan continues with the nodes behind it. */
  readonly skipped?: true
  /** What the node waits for, in full. */
  readonly message?: string
  /** Since when it waits for that. */
  readonly since?: string
  /**
   * What it went through: phases, and the reasons of holds, each with the time at which it began.
   * The last one lasts until now, or is `Done`.
   */
  readonly steps: readonly (readonly [what: string, since: string])[]
  /** When it is expected to be worked on, from and to. */
  readonly expected?: readonly [from: string, to: string]
}

/**
 * The nodes of a zone, with a letter for each: D done, W at work, H held up or skipped, F failed, P
 * to come.
 */
export interface Group {
  readonly name: string
  readonly nodes: readonly string[]
  readonly phases: string
}
