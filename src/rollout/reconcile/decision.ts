/**
 * The result of a reconcile: steps to execute, questions for the next reconcile, and the state of
 * every node. Types only.
 */
import type { Summary } from '../../api/messages/notify-summary.ts'
import type { PlanStatus } from '../../api/plan/status.ts'
import type { Destination, NotifyFormat, NotifyMessage } from '../../api/policy/notify.ts'
import type { PolicyStatus } from '../../api/policy/policy.ts'
import type { Blocker } from '../../api/reasons/reasons.ts'
import type { PlanState } from '../../api/state/plan-state.ts'
import type { NodeRecord, PlanKey } from '../../api/state/record.ts'
import type { Settings } from '../../base/settings.ts'
import type { Job, Pod } from '../../kube/objects/types.ts'
import type { Ref } from './cluster-state.ts'
import type { Question } from './questions.ts'
import type { WorkloadID, WorkloadPod } from './workload.ts'

/** A message to the webhooks of a policy. */
export interface Notification {
  readonly message: NotifyMessage
  /** For the formats that do not send `message` itself. */
  readonly summary: Summary
  /** Events about failed deliveries are recorded on this policy. */
  readonly policy: Ref
  readonly to: readonly WebhookTarget[]
}

/** `field` names the webhook in messages, which must not contain its URL. */
export type WebhookTarget = Destination & { readonly field: string; readonly format: NotifyFormat }

/** A status as sent to the API server: `null` removes a field. */
export type WrittenStatus = { readonly [field in keyof PlanStatus]?: PlanStatus[field] | null }

type NodeRef = { readonly node: string; readonly uid: string; readonly resourceVersion: string }

/**
 * A write, with the precondition that makes it safe to send late. The actions of a step run in
 * order; a failure ends the step.
 */
export type Action =
  | {
      readonly is: 'writeStatus'
      readonly plan: Ref
      readonly resourceVersion: string
      readonly status: WrittenStatus
      readonly confirm: readonly string[]
    }
  | {
      readonly is: 'writePolicyStatus'
      readonly policy: Ref
      readonly resourceVersion: string
      readonly status: PolicyStatus
    }
  | {
      readonly is: 'annotatePlan'
      readonly plan: Ref
      readonly resourceVersion: string
      readonly state: PlanState
    }
  | {
      readonly is: 'writeHistory'
      readonly plan: Ref
      readonly resourceVersion: string
      /** The value of drover.io/history. */
      readonly text: string
    }
  | (NodeRef & {
      readonly is: 'patchNode'
      readonly unschedulable?: boolean
      /** The value of the hook-request annotation; null removes it. */
      readonly hook?: string | null
      readonly record: NodeRecord
      readonly labels?: Readonly<Record<string, string>>
    })
  | (NodeRef & { readonly is: 'labelNode'; readonly labels: Readonly<Record<string, string>> })
  /** `value` is kured's lock as text; null releases it. A refusal is reported on `plan`. */
  | {
      readonly is: 'lockKured'
      readonly plan: PlanKey
      readonly daemonSet: Settings['kured']
      readonly uid: string
      readonly resourceVersion: string
      readonly value: string | null
    }
  | { readonly is: 'createPod'; readonly pod: Pod }
  | { readonly is: 'deletePod'; readonly pod: Ref; readonly graceSeconds?: number }
  | { readonly is: 'evict'; readonly pod: Ref; readonly graceSeconds?: number }
  | {
      readonly is: 'detachPod'
      readonly workload: WorkloadID
      readonly deployment: Ref
      readonly pod: WorkloadPod
    }
  | { readonly is: 'reattachPod'; readonly workload: WorkloadID; readonly pod: WorkloadPod }
  | {
      readonly is: 'retirePod'
      readonly workload: WorkloadID
      readonly pod: WorkloadPod
      readonly labels: readonly string[]
    }
  | { readonly is: 'createJob'; readonly job: Job }
  /**
   * `startJob` raises the parallelism and shields the Job; `shieldJob` only shields it. SUC ignores
   * a shielded Job if it is started again (`SHIELD`).
   */
  | { readonly is: 'startJob' | 'shieldJob'; readonly job: Ref }
  /**
   * `unshield` is set when the node is verified: SUC, if started again, may replace the Job with
   * its own, which finds nothing to do.
   */
  | { readonly is: 'suspendJob'; readonly job: Ref; readonly unshield?: true }
  /**
   * With `resourceVersion`, the Job is deleted only if it has not changed, so that a Job started in
   * the meantime is kept.
   */
  | { readonly is: 'deleteJob'; readonly job: Ref; readonly resourceVersion?: string }
  /** Deletes a Job that may still start pods. It stays until all its pods are gone. */
  | { readonly is: 'endJob'; readonly job: Ref }
  /**
   * Sets the TTL of a finished Job that has been evaluated, and removes the controller's label.
   * Otherwise SUC, if started again, would rely on the Job's result: it would mark a node as done
   * that is not, and uncordon a node that an operator has cordoned since.
   */
  | { readonly is: 'expireJob'; readonly job: Ref; readonly ttlSeconds: number }
  /**
   * Runs the node's guards again, with a quorum read if `quorum` is set. A blocker deletes the
   * paused Job and ends the step.
   */
  | {
      readonly is: 'recheck'
      readonly plan: PlanKey
      readonly node: string
      readonly job: Ref
      readonly quorum: boolean
    }
  | {
      readonly is: 'event'
      readonly on: Ref & { readonly kind: 'Plan' | 'RolloutPolicy' | 'Node' }
      readonly type: 'Normal' | 'Warning'
      readonly reason: string
      readonly message: string
    }

/** Steps with the same `about` never run concurrently. */
export interface Step {
  readonly about: string
  readonly actions: readonly Action[]
  /** No node waits for the step, so it may be held back for a few seconds. */
  readonly canWait?: boolean | undefined
}

/** The state of a node in its Plan's rollout; derived in every reconcile, never stored. */
export type Phase =
  | 'Pending'
  | 'Preflight'
  | 'Draining'
  | 'Upgrading'
  | 'Verifying'
  | 'Soaking'
  | 'Done'
  | 'Failed'

export interface NodeReport {
  readonly phase: Phase
  readonly blockers: readonly Blocker[]
}

export interface PlanReport {
  readonly blockers: readonly Blocker[]
  readonly nodes: ReadonlyMap<string, NodeReport>
}

export interface Decision {
  readonly steps: readonly Step[]
  readonly questions: readonly Question[]
  readonly reports: ReadonlyMap<PlanKey, PlanReport>
  /** Keys of the running timers. The caller returns their start times in `ClusterState.timers`. */
  readonly timers: ReadonlySet<string>
  /** Confirmed claims whose node a guard blocks. They have to be confirmed again. */
  readonly blockedClaims: ReadonlySet<string>
  /** All messages that are still to be sent. A message that is no longer listed is dropped. */
  readonly notifications: readonly Notification[]
  /** Monotonic time of the next reconcile, unless something changes earlier. */
  readonly wakeAt: number | undefined
}
