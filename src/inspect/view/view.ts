/**
 * The state of a cluster's rollouts, as `drover status -o json` prints it. The terminal and the
 * page draw this and nothing else. All keys are released names. Times are RFC 3339, in UTC.
 */
import type { OperationName } from '../../api/plan/operations.ts'
import type { NodeCounts } from '../../api/plan/status.ts'
import type { EndedBy } from '../../api/reasons/reasons.ts'
import type { RolloutRecord } from '../../api/state/history.ts'
import type { Phase } from '../../rollout/public/state.ts'
import type { NodesInState } from './node-states.ts'
import type { Outlook } from './outlook.ts'

export interface View {
  /** When the view was built. */
  readonly now: string
  /** The kubeconfig's context; missing in a pod. */
  readonly cluster?: string
  /** The command that reaches the controller of these Plans, such as `drover --context prod`. */
  readonly command: string
  /** The oldest version that an unfinished node runs, and the target version, such as `v1.33.4`. */
  readonly from?: string
  readonly to?: string
  /** During an upgrade with steps. `to` is then the version of the current step. */
  readonly path?: PathProgress
  /** The ID and the kind of the rollout that is shown. Missing until it has begun. */
  readonly rollout?: string
  readonly kind?: RolloutSummary['kind']
  /** During a rollback: a node is still finishing the upgrade that is to be undone. */
  readonly stillUpgrading?: true
  /** The Plans are complete, but the health check that follows the last node has not ended. */
  readonly checkingHealth?: true
  readonly chartWait?: ChartGap
  /** The last rollouts, oldest first. Missing when there are none. */
  readonly history?: readonly RolloutSummary[]
  /** The notices, the most important first. Never empty. */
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
  /** The totals of all Plans. A node that several of them select counts once. */
  readonly nodeCounts: NodeCounts
  readonly plans: readonly PlanRow[]
  /** In upgrade order. With more than 40 rows, `groups` is set instead. */
  readonly nodes?: readonly NodeRow[]
  readonly groups?: readonly Group[]
  /** With `groups`: the nodes in progress. */
  readonly inProgress?: readonly Pick<NodeRow, 'name' | 'phase'>[]
  /**
   * All pending nodes that have a blocker of their own, also when there are `groups`. Missing when
   * there are none.
   */
  readonly skipped?: readonly SkippedNode[]
}

/** Between the last server and the first agent, which is `node`. `to` is missing while it lasts. */
export interface ChartGap {
  readonly node: string
  readonly from: string
  readonly to?: string
}

export interface PathProgress {
  readonly target: string
  /** Counted from 1. The last of the `steps` installs the target. */
  readonly step: number
  readonly steps: number
}

export interface RolloutSummary
  extends Pick<
    RolloutRecord,
    'id' | 'kind' | 'target' | 'outcome' | 'startedAt' | 'endedAt' | 'requestedBy'
  > {
  readonly from: readonly string[]
  readonly plans: readonly string[]
  /** The number of nodes that have failed, also if a retry has fixed them. */
  readonly failed: number
  /** More nodes have failed than the record counts. */
  readonly moreFailed?: true | undefined
  /** A release without records began it, so it may have gaps. */
  readonly reconstructed?: true | undefined
}

export interface SkippedNode {
  readonly name: string
  readonly plan: string
  /** One of BLOCKER_REASONS. */
  readonly reason: string
  readonly endedBy: EndedBy
  readonly message: string
}

/**
 * What the view has observed itself, as opposed to the reasons that the controller reports.
 * docs/reference/status.md describes each.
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

/** What a notice is about, if that is neither a blocker nor a situation. docs/reference/status.md describes each. */
export type Topic =
  | 'Degraded'
  | 'Settling'
  | 'HealthUnknown'
  | 'NotReturned'
  | 'Protected'
  | 'RunsWithdrawn'
  | 'RunsBlocked'
  | 'ChannelSilent'
  | 'NotStarting'
  | 'Skipped'
  | 'Upcoming'
  | 'Soaking'
  | 'Qualified'
  | 'Rollback'
  | 'NoRollback'
  | 'Warning'
  | 'NotifyFailed'

export type ShownRole = 'control-plane' | 'etcd'

export interface Notice {
  readonly situation?: Situation
  readonly topic?: Topic
  /** With `topic`: the Plans that say this, and the release that it is about. */
  readonly plans?: readonly string[]
  readonly release?: string
  /**
   * With `situation`: the status of the Ready condition of `node`, and its roles if it is a server.
   */
  readonly ready?: 'True' | 'False' | 'Unknown'
  readonly roles?: readonly ShownRole[]
  /** Latest time at which the upgrade of `node` is marked as failed if nothing changes. */
  readonly failsAt?: string
  /** One of BLOCKER_REASONS. Missing when nothing is blocked, and with `situation`. */
  readonly reason?: string
  readonly endedBy?: EndedBy
  /** The upgrade of `node` failed. */
  readonly failed?: true
  /** The last failed attempt on `node`, also if another will follow. `text` has it as a sentence. */
  readonly failure?: {
    readonly summary: string
    readonly cause: string
    /** Such as `JobFailed`. */
    readonly reason: string
    readonly operation: OperationName
    readonly target: string
    /** What the attempt has left behind: `Unchanged`, `RolledBack` or `Changed`. */
    readonly machine: string
    /** All nodes of the cluster, as they are now. */
    readonly nodes: readonly NodesInState[]
  }
  /** The Plan's condition Stalled is True, because this wait has lasted too long. */
  readonly stalled?: true
  /** The Plan that is blocked. Missing with `situation`, and in the summary. */
  readonly plan?: string
  readonly node?: string
  /** Other nodes that the same budget or pause blocks, or that are in the same situation. */
  readonly alsoNodes?: readonly string[]
  readonly since?: string
  /** When a scheduled wait ends. */
  readonly retryAt?: string
  /** The blocking object, as `kind/namespace/name`. */
  readonly blockedBy?: string
  /** A short sentence. */
  readonly text: string
  /** Details, in one or two sentences. */
  readonly more?: string
  /** An excerpt of the upgrade's log. */
  readonly log?: string
  /** What to do, and the command for it. */
  readonly run?: readonly (readonly [what: string, command: string])[]
}

/**
 * The estimated end: a time, or a number of minutes after the current blockers end. `after` is
 * `approval`, `that` (one blocker) or `all that` (several). For a complete rollout: when it ended,
 * and how long it took, with `seconds` if that was less than a minute.
 */
export type End =
  | { readonly at: string; readonly minutes?: number; readonly seconds?: number }
  | { readonly minutes: number; readonly after: string }

export interface PlanRow extends Outlook {
  readonly name: string
  readonly concurrency: number
  readonly nodeCounts: NodeCounts
  /** The controller has reported the rollout of the current spec as complete. */
  readonly complete?: true
  /** The controller has not yet seen the latest change to the spec. */
  readonly outdated?: true
  /** The names of the Plan's waves, in order. Nodes that are in no wave come last. */
  readonly waves?: readonly string[]
}

export interface NodeRow {
  readonly name: string
  readonly plan: string
  readonly wave?: string
  /** What its kubelet reports, spelled as `from` and `to` are. */
  readonly version?: string
  readonly phase: Phase
  /** What a pending node waits for, as one of BLOCKER_REASONS, and what ends the wait. */
  readonly reason?: string
  readonly endedBy?: EndedBy
  /** The blocker is specific to this node, so the Plan continues with the next nodes. */
  readonly skipped?: true
  /** What the node waits for, in full. */
  readonly message?: string
  /** When that wait began. */
  readonly since?: string
  /**
   * The node's phases and the reasons of its blockers, each with the time at which it began. The
   * last one lasts until now, or is `Done`.
   */
  readonly steps: readonly (readonly [what: string, since: string])[]
  /** The estimated start and end of its current or next upgrade. */
  readonly expected?: readonly [from: string, to: string]
}

/**
 * The nodes of a zone, with a letter for each: D done, W in progress, H blocked or skipped, F
 * failed, P pending.
 */
export interface Group {
  readonly name: string
  readonly nodes: readonly string[]
  readonly phases: string
}
