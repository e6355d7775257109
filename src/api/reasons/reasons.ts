/**
 * Reasons why a Plan or a node does not proceed. docs/runbook.md documents each of them, and a test
 * compares it with this table. Each reason has what can resolve the blocker: time alone, the
 * cluster, or an operator (`person`).
 */
import { bounded } from '../../base/plain-text.ts'

export const BLOCKER_REASONS = {
  // A whole Plan
  PlanUnreadable: 'person',
  PlanInvalid: 'person',
  DisabledByRancher: 'person',
  NotLabeledByRancher: 'person',
  VersionUnresolved: 'cluster',
  MemoryUnreadable: 'person',
  Paused: 'person',
  Aborted: 'person',
  NamespaceHeld: 'person',
  Uninstalling: 'cluster',
  PolicyUnreadable: 'person',
  PolicyConflict: 'person',
  PolicyGone: 'person',
  WavesTooLarge: 'person',
  Stepping: 'cluster',
  ReleasePending: 'time',
  ReleaseWithdrawn: 'person',
  ReleaseBlocked: 'person',
  ClusterDegraded: 'person',
  ClusterSettling: 'cluster',
  WorkloadsFailing: 'person',
  Excluded: 'time',
  OutsideWindow: 'time',
  WindowTooShort: 'time',
  WaitingForPlan: 'cluster',
  ImageVersionMismatch: 'person',
  ConcurrencyZero: 'person',
  PodRejected: 'person',
  DryRunPending: 'cluster',
  Refused: 'person',
  AnotherController: 'person',
  InternalError: 'person',
  // A node that has not been claimed yet
  NodeHeld: 'person',
  NodeDeleting: 'cluster',
  RecordUnreadable: 'person',
  HostnameMissing: 'person',
  HostnameDuplicate: 'person',
  NodeBusy: 'cluster',
  NodeNotReady: 'cluster',
  CordonedByOthers: 'person',
  UntoleratedTaint: 'person',
  CannotRollBack: 'person',
  Downgrade: 'person',
  SkippedMinor: 'person',
  VersionSkew: 'person',
  OptionRejected: 'person',
  CheckingCrds: 'cluster',
  CrdsAtRisk: 'person',
  EtcdTooOld: 'person',
  UnsupportedDistribution: 'person',
  ManagedElsewhere: 'person',
  AheadOfServers: 'cluster',
  VersionUnknown: 'person',
  NoRecentEtcdSnapshot: 'cluster',
  ControlPlaneBusy: 'cluster',
  ControlPlaneAway: 'cluster',
  EtcdQuorum: 'cluster',
  BudgetReached: 'cluster',
  KuredLocked: 'cluster',
  ConcurrencyReached: 'cluster',
  WavePending: 'cluster',
  WaveSoaking: 'time',
  AwaitingApproval: 'person',
  DrainForecastBlocked: 'cluster',
  DrainPutOff: 'time',
  Quarantined: 'person',
  TooManyBlockedNodes: 'person',
  GatePending: 'cluster',
  GateFailed: 'person',
  RestartStopped: 'person',
  MaxFailuresExceeded: 'person',
  BackingOff: 'time',
  PreviousFailure: 'person',
  Pulling: 'cluster',
  ImageUnavailable: 'cluster',
  CheckingImages: 'cluster',
  ImagesMissing: 'person',
  CannotSupervise: 'person',
  ClaimWithdrawn: 'time',
  // A claimed node
  Preparing: 'cluster',
  DrainImpossible: 'person',
  HookPending: 'cluster',
  HookOverdue: 'person',
  Draining: 'cluster',
  WaitingForCompletion: 'cluster',
  WaitingForWorkload: 'cluster',
  WorkloadNotReady: 'person',
  VolumesAttached: 'cluster',
  DrainBlocked: 'cluster',
  JobNameConflict: 'person',
  WaitingForPods: 'cluster',
  RestoredState: 'person',
  ConfirmingQuorum: 'cluster',
  HeartbeatMissing: 'cluster',
  Upgrading: 'cluster',
  PodsFailing: 'cluster',
  Verifying: 'cluster',
  Soaking: 'time',
} as const satisfies Record<string, EndedBy>

export type EndedBy = 'time' | 'cluster' | 'person'
export type BlockerReason = keyof typeof BLOCKER_REASONS

/** Undefined for other reasons, such as those that a later release has written into a status. */
export const defaultEndedBy = (reason: string): EndedBy | undefined =>
  Object.hasOwn(BLOCKER_REASONS, reason) ? BLOCKER_REASONS[reason as BlockerReason] : undefined

/**
 * Reasons that every upgrade goes through and that indicate no problem: the work itself, and
 * waiting in the queue.
 */
const ROUTINE_REASONS: ReadonlySet<string> = new Set<BlockerReason>([
  'WaitingForPlan',
  'ConcurrencyReached',
  'ControlPlaneBusy',
  'WavePending',
  'ClusterSettling',
  'CheckingCrds',
  'CheckingImages',
  'Pulling',
  'Preparing',
  'Draining',
  'WaitingForWorkload',
  'ConfirmingQuorum',
  'Upgrading',
  'Verifying',
  'Soaking',
])
export const isRoutine = (reason: string): boolean => ROUTINE_REASONS.has(reason)

/** Why an attempt failed; stored in the node record. */
export const FAILURE_REASONS = [
  'JobFailed',
  'PrepareFailed',
  'DrainTimeout',
  'NodeLost',
  'NodeNotReady',
  'VersionMismatch',
  'ControlPlaneAway',
  'NotRebooted',
  'GateFailed',
  'JobDeleted',
  'NetworkBroken',
] as const

export type FailureReason = (typeof FAILURE_REASONS)[number]

export const isFailureReason = (reason: string): reason is FailureReason =>
  FAILURE_REASONS.some((known) => known === reason)

/** A reason for waiting, with the details that an operator needs. */
export interface Blocker {
  readonly reason: BlockerReason
  readonly message: string
  readonly endedBy: EndedBy
  /** When this controller first saw the blocker, in wall-clock milliseconds. */
  readonly since?: number
  /** When it is checked again, in wall-clock milliseconds, if that is known. */
  readonly retryAt?: number
  /** When the upgrade of the node fails if nothing changes, in wall-clock milliseconds. */
  readonly failsAt?: number
  /** The blocking object, as `kind/namespace/name`. */
  readonly blockedBy?: string
}

/** Blockers go into the Plan's status, and Kubernetes does not limit the name of a budget. */
const MAX_MESSAGE_LENGTH = 2_000
const MAX_OBJECT_LENGTH = 400

/** By default, `endedBy` comes from BLOCKER_REASONS. */
export function blocker(
  reason: BlockerReason,
  message: string,
  more: { retryAt?: number; blockedBy?: string; endedBy?: EndedBy } = {},
): Blocker {
  const text = message.length > MAX_MESSAGE_LENGTH ? bounded(message, MAX_MESSAGE_LENGTH) : message
  const whole = { reason, message: text, endedBy: BLOCKER_REASONS[reason], ...more }
  if ((more.blockedBy?.length ?? 0) <= MAX_OBJECT_LENGTH) return whole
  // A name that was cut would be that of another object.
  const { blockedBy: _tooLong, ...rest } = whole
  return rest
}
