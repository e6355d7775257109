/**
 * What each entry in table/ must say about its reason. Code that treats several reasons alike asks
 * for a trait instead of listing them, so a new reason cannot be left out by accident.
 */
import type { AdviceTemplate } from './advice-template.ts'

/** What resolves a blocker: time alone, the cluster, or an operator (`person`). */
export type EndedBy = 'time' | 'cluster' | 'person'

/** Whether the wait indicates a problem. */
type Wait =
  /** Every upgrade goes through it: the work itself, and the queue. It gets no notice. */
  | 'Routine'
  /** An operator has asked for it and will end it. Commands do not report it as a stall. */
  | 'Requested'
  /** It ends after a time but can recur indefinitely, so it does not excuse a lack of progress. */
  | 'Recurring'
  /** Any other wait, such as a closed window or a fault. */
  | 'Notable'

/** What the blocker is about. That of a claimed node is always shown with the node. */
type Scope =
  /** One node, even while that node is pending. */
  | 'Node'
  /** All waiting nodes. A pending node in `leadingHold` is merely the first of them. */
  | 'Rollout'

/** The causes that get special treatment. */
type Cause =
  /** The Plan is invalid. A rehearsal reports this even if no node is left to upgrade. */
  | 'InvalidPlan'
  /** The Plan has no usable RolloutPolicy. A release that waits for one gets a warning. */
  | 'UnusablePolicy'
  /** A pause or an abort, which the view shows before the controller has reported it. */
  | 'Stop'
  /** The rollout may not start yet. A rehearsal lists this as a stop. */
  | 'Schedule'
  /** The break between two waves. A rehearsal lists this as a stop. */
  | 'EndOfWave'
  /** Another Plan or the servers go first. The node gives way, and commands look at those. */
  | 'EarlierPlan'
  /** Another wave goes first. The node gives way. */
  | 'EarlierWave'
  /** Too many other nodes are unavailable. This ends soon, so the node keeps its pull pod. */
  | 'DisruptionLimit'
  /** A cordon or a taint, which a program that acknowledges hooks may have set. */
  | 'Unschedulable'
  /** The node's pods show that a drain would not finish. */
  | 'DrainPrecheck'
  /** A drain is in progress. It stalls the Plan if it lasts too long. */
  | 'Eviction'
  /** Drains have timed out, and only `drover retry` starts them again. */
  | 'Quarantine'
  /** Workloads have not recovered, and `drover retry` ends their protection. */
  | 'Workloads'
  /** An attempt on the node has failed. Notices show the failure from the node record. */
  | 'FailedAttempt'
  | 'Other'

/** How the blocker depends on the release that the Plan rolls out. */
type Release =
  /** A guard in `refusalGuards` refuses this release ahead of time. A newer one ends it. */
  | 'Refused'
  /** The rollout of this release has stopped. A newer one ends it. */
  | 'Stopped'
  /** It is expected to block a newer release too. */
  | 'Any'

/** The status can lag behind the cluster. Whether a command checks for itself instead. */
type Recheck =
  /** `drover start` runs the guard from `requestedStartGuards`, and ignores the status. */
  | 'FromPlan'
  /** The view runs the guard from `VIEW_GUARDS`, and ignores the status of a pending node. */
  | 'FromNode'
  /** The Plan skips the node, which only a full reconcile finds, from pods or Jobs. */
  | 'NeedsReconcile'
  /** Commands accept what the status reports. */
  | 'None'

/** What the view does with the blocker's message. */
type Message =
  | 'Shown'
  /** Left out, because the advice says the same. */
  | 'RepeatsAdvice'
  /** The message names other nodes, so the row of a pending node has this text instead. */
  | { readonly forPendingNode: string }

/** Advice for the blockers that match all given fields of `when`. */
interface SpecialAdvice {
  readonly when: { readonly blockedByKind?: string; readonly endedBy?: EndedBy }
  readonly advice: AdviceTemplate | undefined
}

interface CommonTraits {
  readonly wait: Wait
  readonly scope: Scope
  readonly cause: Cause
  readonly release: Release
  readonly recheck: Recheck
  readonly message: Message
  /** The first match replaces `advice`. */
  readonly specialAdvice?: readonly SpecialAdvice[]
}

interface NeedsOperator extends CommonTraits {
  readonly endedBy: 'person'
  readonly advice: Required<AdviceTemplate>
}

interface SelfResolving extends CommonTraits {
  readonly endedBy: 'time' | 'cluster'
  /** Undefined if the blocker's message says enough. */
  readonly advice: AdviceTemplate | undefined
}

export type Traits = NeedsOperator | SelfResolving
