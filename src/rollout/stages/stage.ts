/** What a stage is given, and what it answers. */
import { attemptMark } from '../../api/attempt.ts'
import { LABEL_NODE } from '../../api/names.ts'
import { type Blocker, blocker } from '../../api/reasons.ts'
import type { Work } from '../../api/record.ts'
import type { Retries } from '../guards/queue.ts'
import type { Phase } from '../reconcile/decision.ts'
import { isOfClaim } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'
import type { JobView, Moment, NodeView, PodView } from '../reconcile/cluster-state.ts'

/** Where a node stands, and what holds it there. */
export interface NodeProgress {
  readonly phase: Phase
  readonly blockers: readonly Blocker[]
}

export const inPhase = (phase: Phase, ...blockers: readonly Blocker[]): NodeProgress => ({
  phase,
  blockers,
})

/**
 * One step of a node's way. Returns where the node stands, or undefined when it is past this stage
 * and the next is to be asked.
 */
export type Stage<V> = (visit: V, reconcile: Reconcile) => NodeProgress | undefined

/** A node that is taken, and whose upgrade has not started. */
export interface Visit {
  readonly rollout: Rollout
  readonly node: NodeView
  /** As the node's record has it, with what the stages before have added. */
  work: Work
  /** The Job with the name of the apply Job. It may be of an earlier attempt. */
  readonly job: JobView | undefined
  /** When this leader first saw the claim. */
  readonly seen: Moment
}

/**
 * The Job was made for this claim and attempt. Older releases wrote no IDs, and their Job may be
 * left from an earlier machine of the node's name.
 */
export const isOfAttempt = (job: JobView, { node, work }: Visit): boolean =>
  job.claim === work.claim && job.attempt === attemptMark(work) && job.createdAt >= node.createdAt

/** Nodes whose names begin alike share the name of their Jobs. */
export const hasOwnJob = (visit: Visit): boolean =>
  visit.job?.labels[LABEL_NODE] === visit.node.name && isOfAttempt(visit.job, visit)

/** Also rules out a Job that an older release made when the Plan had the same hash before. */
export const hasJobOfClaim = (visit: Visit): boolean =>
  hasOwnJob(visit) && isOfClaim(visit.work, visit.job?.claim, visit.job?.createdAt ?? 0)

/** A node whose upgrade has started. */
export interface Started {
  /** Undefined when the Plan is gone or cannot be read. */
  readonly rollout: Rollout | undefined
  readonly node: NodeView
  readonly work: Work & { readonly startedAt: string; readonly jobUID: string }
  readonly job: JobView | undefined
  /** Pods of the recorded Job. */
  readonly pods: readonly PodView[]
  /** The subject of this upgrade's timers. */
  readonly key: string
  /** Monotonic time since which this leader has watched the upgrade. */
  readonly since: number
  /** Monotonic time at which the upgrade fails if nothing changes. Set by `hasTimeLeft`. */
  failsAt?: number
}

/**
 * Returns true until the monotonic time `limit`, at which the caller fails the upgrade. The node's
 * status shows that time.
 */
export function hasTimeLeft(started: Started, limit: number, reconcile: Reconcile): boolean {
  if (reconcile.now.mono >= limit) return false
  if (!Number.isFinite(limit)) return true
  reconcile.wakeAt(limit)
  started.failsAt = limit
  return true
}

export function isStarted(work: Work): work is Started['work'] {
  return work.startedAt !== undefined && work.jobUID !== undefined
}

/** How often a node's heartbeat is asked for while something waits for it. */
export const HEARTBEAT_POLL_MS = 5000

/** A missing permission keeps the node's heartbeats from being seen. */
export function heartbeatReadBlockers(node: NodeView, reconcile: Reconcile): Blocker[] {
  const refused = reconcile.cluster.observed.heartbeats.get(node.name)?.refused
  return refused === undefined
    ? []
    : [blocker('Refused', `the node's heartbeat cannot be read: ${refused}`)]
}

/** What becomes of a node's slot in `status.applying`. */
type SlotFate =
  | 'keep'
  | 'release'
  /** Kept by a node that is taken again before all others. */
  | 'again'
  /** Kept by a node that is tried again after all others. */
  | 'retry'
  /** Kept by a failure. */
  | 'failed'

export interface SlotAnswer {
  readonly slot: SlotFate
  /** Undefined when nothing can be said of the node yet. */
  readonly progress?: NodeProgress | undefined
}

/** The slots of a Plan after all nodes in them have been visited. */
export interface Slots extends Retries {
  /** Hostnames that stay in `applying`. */
  readonly kept: readonly string[]
  readonly failed: readonly NodeView[]
}

export interface Admission {
  readonly claims: readonly NodeView[]
  /** The nodes that still wait, the next one first. */
  readonly line: readonly NodeView[]
}
