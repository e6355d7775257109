/** The inputs and the result of a stage. */
import { LABEL_NODE } from '../../api/names.ts'
import { isSameVersion } from '../../api/policy/release.ts'
import { type Blocker, blocker } from '../../api/reasons/reasons.ts'
import { attemptMark } from '../../api/state/attempt.ts'
import type { Work } from '../../api/state/record.ts'
import type { Retries } from '../guards/queue.ts'
import type { JobView, Moment, NodeView, PodView } from '../reconcile/cluster-state.ts'
import type { NodeReport, Phase } from '../reconcile/decision.ts'
import { isOfClaim } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

export const inPhase = (phase: Phase, ...blockers: readonly Blocker[]): NodeReport => ({
  phase,
  blockers,
})

/**
 * One step in the upgrade of a node. Returns the node's phase and blockers, or undefined when the
 * node has passed this stage and the next one should run.
 */
export type Stage<V> = (visit: V, reconcile: Reconcile) => NodeReport | undefined

/** A claimed node whose upgrade has not started. */
export interface ClaimedNode {
  readonly rollout: Rollout
  readonly node: NodeView
  /** The work from the node record, plus what earlier stages have added. */
  work: Work
  /** The Job with the upgrade Job's name. It may belong to an earlier attempt. */
  readonly job: JobView | undefined
  /** When this leader first saw the claim. */
  readonly claimSeenAt: Moment
}

/**
 * Returns whether the Job was created for this claim and attempt. Older releases wrote no IDs, and
 * their Job may be left over from an earlier machine with the same node name.
 */
export const isOfAttempt = (job: JobView, { node, work }: ClaimedNode): boolean =>
  job.claim === work.claim && job.attempt === attemptMark(work) && job.createdAt >= node.createdAt

/** Also checks the node label, because nodes with a common name prefix can share a Job name. */
export const hasOwnJob = (visit: ClaimedNode): boolean =>
  visit.job?.labels[LABEL_NODE] === visit.node.name && isOfAttempt(visit.job, visit)

/** Also rules out a Job that an older release created when the Plan last had the same hash. */
export const hasJobOfClaim = (visit: ClaimedNode): boolean =>
  hasOwnJob(visit) && isOfClaim(visit.work, visit.job?.claim, visit.job?.createdAt ?? 0)

/** A node whose upgrade has started. */
export interface StartedUpgrade {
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
export function hasTimeLeft(started: StartedUpgrade, limit: number, reconcile: Reconcile): boolean {
  if (reconcile.now.mono >= limit) return false
  if (!Number.isFinite(limit)) return true
  reconcile.wakeAt(limit)
  started.failsAt = limit
  return true
}

export function isStarted(work: Work): work is StartedUpgrade['work'] {
  return work.startedAt !== undefined && work.jobUID !== undefined
}

/** How often a node's heartbeat is read while something waits for it, unless a watch is sooner. */
export const HEARTBEAT_POLL_MS = 5000

/** Reports a missing permission to read the node's heartbeat. */
export function heartbeatReadBlockers(node: NodeView, reconcile: Reconcile): Blocker[] {
  const refused = reconcile.cluster.observed.heartbeats.get(node.name)?.refused
  return refused === undefined
    ? []
    : [blocker('Refused', `cannot read the node's heartbeat (its Lease): ${refused}`)]
}

/** What happens to a node's slot in `status.applying`. */
type SlotDisposition =
  | 'keep'
  | 'release'
  /** Kept by a node that is claimed again before all others. */
  | 'again'
  /** Kept by a node that is retried after all others. */
  | 'retry'
  /** Kept by a failed node. */
  | 'failed'

export interface SlotResult {
  readonly slot: SlotDisposition
  /** Undefined when there is nothing to report for the node yet. */
  readonly progress?: NodeReport | undefined
}

/** The slots of a Plan after all nodes in them have been visited. */
export interface Slots extends Retries {
  /** Hostnames that stay in `applying`. */
  readonly kept: readonly string[]
  readonly failed: readonly NodeView[]
}

export interface Admission {
  readonly claims: readonly NodeView[]
  /** The nodes that are still waiting, in queue order. */
  readonly line: readonly NodeView[]
}

/** The upgrade has installed the release that its Plan is now rolling back. */
export const isRolledBackWork = ({ rollout, work }: StartedUpgrade): boolean =>
  rollout?.rollingBack !== undefined && isSameVersion(rollout.rollingBack.from.text, work.target)
