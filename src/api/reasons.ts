/**
 * Reasons why a Plan or a node does not proceed. docs/runbook.md documents each of them, and a test
 * compares it with this table. `endedBy` is what can resolve the blocker: time alone, the cluster,
 * or an operator (`person`).
 */
export const BLOCKER_REASONS = {
  // A whole Plan
  PlanUnreadable: { endedBy: 'person', description: 'the Plan cannot be decoded' },
  PlanInvalid: { endedBy: 'person', description: 'the Plan fails validation' },
  VersionUnresolved: {
    endedBy: 'cluster',
    description: 'the channel has not returned a version yet',
  },
  MemoryUnreadable: {
    endedBy: 'person',
    description: "the Plan's drover.io/rollout annotation cannot be parsed",
  },
  Paused: {
    endedBy: 'person',
    description: 'the Plan has the annotation drover.io/paused, or its RolloutPolicy is paused',
  },
  Aborted: {
    endedBy: 'person',
    description: "the Plan's drover.io/abort annotation names the current rollout",
  },
  NamespaceHeld: {
    endedBy: 'person',
    description: "the Plan's namespace has the annotation drover.io/hold",
  },
  Uninstalling: {
    endedBy: 'cluster',
    description: 'Drover is being uninstalled, so no new upgrades start',
  },
  PolicyUnreadable: {
    endedBy: 'person',
    description: 'a RolloutPolicy that applies to the Plan is invalid',
  },
  PolicyConflict: {
    endedBy: 'person',
    description: 'two RolloutPolicies with the same precedence apply to the Plan',
  },
  PolicyGone: {
    endedBy: 'person',
    description: "the Plan's RolloutPolicy was removed during the rollout",
  },
  WavesTooLarge: {
    endedBy: 'person',
    description: "the names of the nodes in the waves do not fit in the Plan's annotations",
  },
  Stepping: {
    endedBy: 'cluster',
    description:
      'the upgrade to an intermediate minor version is complete, and the next cannot start yet',
  },
  Excluded: {
    endedBy: 'time',
    description: 'an exclusion period of the RolloutPolicy is in effect',
  },
  OutsideWindow: {
    endedBy: 'time',
    description: 'the maintenance window of the Plan or its RolloutPolicy is closed',
  },
  WindowTooShort: {
    endedBy: 'time',
    description: 'too little time is left in the maintenance window to upgrade a node',
  },
  WaitingForPlan: {
    endedBy: 'cluster',
    description: 'another Plan that must finish first is not complete',
  },
  ImageVersionMismatch: {
    endedBy: 'person',
    description: "the tag of the upgrade image does not match the Plan's version",
  },
  ConcurrencyZero: {
    endedBy: 'person',
    description: 'spec.concurrency is unset or 0, so no nodes are upgraded',
  },
  PodRejected: {
    endedBy: 'person',
    description: 'the API server rejected the upgrade pod in a dry run',
  },
  DryRunPending: {
    endedBy: 'cluster',
    description: 'the dry run of the upgrade pod has not finished yet',
  },
  Refused: {
    endedBy: 'person',
    description: 'the API server rejects a request or a watch keeps failing; Drover keeps retrying',
  },
  AnotherController: {
    endedBy: 'person',
    description: 'another controller creates upgrade Jobs on nodes that Drover is upgrading',
  },
  InternalError: {
    endedBy: 'person',
    description: 'a bug in Drover has stopped this Plan or node',
  },
  // A node that has not been claimed yet
  NodeHeld: { endedBy: 'person', description: 'the node has the annotation drover.io/hold' },
  NodeDeleting: { endedBy: 'cluster', description: 'the node is being deleted' },
  RecordUnreadable: {
    endedBy: 'person',
    description: "the node's drover.io/node-upgrade annotation cannot be parsed",
  },
  HostnameMissing: {
    endedBy: 'person',
    description: 'the node has no kubernetes.io/hostname label',
  },
  HostnameDuplicate: {
    endedBy: 'person',
    description: 'the node has the same kubernetes.io/hostname label as another node',
  },
  NodeBusy: { endedBy: 'cluster', description: 'another Plan is upgrading the node' },
  NodeNotReady: { endedBy: 'cluster', description: 'the node is not Ready' },
  CordonedByOthers: {
    endedBy: 'person',
    description: 'the node was cordoned outside Drover, and such nodes are skipped',
  },
  UntoleratedTaint: {
    endedBy: 'person',
    description: 'the upgrade pod does not tolerate a taint on the node',
  },
  Downgrade: { endedBy: 'person', description: "the Plan's version is older than the node's" },
  SkippedMinor: { endedBy: 'person', description: 'a server would skip a minor version' },
  VersionSkew: {
    endedBy: 'person',
    description:
      'a server would be too many minor versions ahead of another API server or a kubelet',
  },
  EtcdTooOld: {
    endedBy: 'person',
    description: 'the upgrade would install etcd 3.6 before every member has run etcd 3.5.26',
  },
  UnsupportedDistribution: {
    endedBy: 'person',
    description: 'the node belongs to an RKE1 cluster',
  },
  ManagedElsewhere: {
    endedBy: 'person',
    description: 'Rancher or Cluster API provisioned the node and manages its upgrades',
  },
  AheadOfServers: {
    endedBy: 'cluster',
    description: 'an agent would be newer than the oldest server',
  },
  VersionUnknown: {
    endedBy: 'person',
    description: 'the versions of the node and the Plan cannot be compared',
  },
  NoRecentEtcdSnapshot: {
    endedBy: 'cluster',
    description: 'the RolloutPolicy requires a recent etcd snapshot, and there is none',
  },
  ControlPlaneBusy: {
    endedBy: 'cluster',
    description: 'another server is being upgraded, and servers are upgraded one at a time',
  },
  ControlPlaneAway: {
    endedBy: 'cluster',
    description: 'etcd or the API server on another server is not Ready, although its node is',
  },
  EtcdQuorum: {
    endedBy: 'cluster',
    description: 'too few healthy etcd members would remain for a quorum',
  },
  BudgetReached: {
    endedBy: 'cluster',
    description: 'the limit on unavailable nodes has been reached',
  },
  KuredLocked: {
    endedBy: 'cluster',
    description: "kured's lock is in use, cannot be read, or is still being acquired",
  },
  ConcurrencyReached: {
    endedBy: 'cluster',
    description: "the Plan's concurrency limit has been reached",
  },
  WavePending: { endedBy: 'cluster', description: 'an earlier wave is not complete' },
  WaveSoaking: {
    endedBy: 'time',
    description: 'an earlier wave is complete, but its soak time has not passed',
  },
  AwaitingApproval: {
    endedBy: 'person',
    description: 'an earlier wave is complete and needs approval',
  },
  DrainForecastBlocked: {
    endedBy: 'cluster',
    description: 'the drain precheck found a pod that cannot be evicted',
  },
  DrainPutOff: {
    endedBy: 'time',
    description: 'the drain timed out; the node was uncordoned and will be retried later',
  },
  Quarantined: {
    endedBy: 'person',
    description: 'the drain timed out; the node stays cordoned until the Plan is retried',
  },
  TooManyBlockedNodes: {
    endedBy: 'person',
    description: 'more drains timed out than the RolloutPolicy allows',
  },
  GatePending: {
    endedBy: 'cluster',
    description: 'a gate of the RolloutPolicy has not passed or cannot be evaluated',
  },
  GateFailed: {
    endedBy: 'person',
    description: 'a gate of the RolloutPolicy did not pass in time',
  },
  MaxFailuresExceeded: {
    endedBy: 'person',
    description: "the RolloutPolicy's limit on failed nodes has been reached",
  },
  BackingOff: {
    endedBy: 'time',
    description: "the node's upgrade failed and will be retried later",
  },
  PreviousFailure: {
    endedBy: 'person',
    description: "the node's upgrade failed earlier in this rollout",
  },
  Pulling: {
    endedBy: 'cluster',
    description: 'the upgrade image has not been pulled on the node yet',
  },
  ImageUnavailable: {
    endedBy: 'cluster',
    description: 'the upgrade image cannot be pulled on the node',
  },
  ClaimWithdrawn: {
    endedBy: 'time',
    description: 'upgrading the node would have exceeded a limit, so it was released unchanged',
  },
  // A claimed node
  Preparing: { endedBy: 'cluster', description: "the Plan's prepare container is running" },
  DrainImpossible: {
    endedBy: 'person',
    description: "the Plan's drain options do not allow evicting a pod on the node",
  },
  HookPending: {
    endedBy: 'cluster',
    description: 'a hook of the RolloutPolicy has not been acknowledged yet',
  },
  HookOverdue: {
    endedBy: 'person',
    description: 'a hook of the RolloutPolicy was not acknowledged in time',
  },
  Draining: { endedBy: 'cluster', description: 'pods are being evicted' },
  WaitingForCompletion: {
    endedBy: 'cluster',
    description: 'a drain rule is waiting for a pod to finish',
  },
  VolumesAttached: {
    endedBy: 'cluster',
    description: 'volumes are still attached to the drained node',
  },
  DrainBlocked: {
    endedBy: 'cluster',
    description:
      'a PodDisruptionBudget or admission webhook refuses an eviction, or a pod ' +
      'is stuck terminating',
  },
  JobNameConflict: {
    endedBy: 'person',
    description: "another node's Job already has the name of the upgrade Job",
  },
  WaitingForPods: { endedBy: 'cluster', description: 'pods of an earlier Job still exist' },
  RestoredState: {
    endedBy: 'person',
    description: 'the cluster may have been restored from a snapshot during the rollout',
  },
  HeartbeatMissing: {
    endedBy: 'cluster',
    description: 'an etcd member has sent no recent heartbeat',
  },
  Upgrading: { endedBy: 'cluster', description: 'the upgrade Job is running' },
  Verifying: {
    endedBy: 'cluster',
    description: 'the upgraded node has not passed verification yet',
  },
  Soaking: {
    endedBy: 'time',
    description: 'the node is upgraded, but its soak time or postCompleteDelay has not passed',
  },
} as const satisfies Record<string, { endedBy: EndedBy; description: string }>

export type EndedBy = 'time' | 'cluster' | 'person'
export type BlockerReason = keyof typeof BLOCKER_REASONS

/**
 * Reasons that every upgrade goes through and that indicate no problem: the work itself, and
 * waiting in the queue.
 */
const ROUTINE_REASONS: ReadonlySet<string> = new Set<BlockerReason>([
  'WaitingForPlan',
  'ConcurrencyReached',
  'ControlPlaneBusy',
  'WavePending',
  'Pulling',
  'Preparing',
  'Draining',
  'Upgrading',
  'Verifying',
  'Soaking',
])
export const isRoutine = (reason: string): boolean => ROUTINE_REASONS.has(reason)

/** Why an attempt failed; stored in the node record. */
export const FAILURE_REASONS = {
  JobFailed: 'the upgrade Job failed, and the node is not at the target version',
  PrepareFailed: "the Plan's prepare container failed",
  DrainTimeout: 'the drain timed out',
  NodeLost: 'the node stopped sending heartbeats and did not come back in time',
  NodeNotReady: 'the node did not become Ready in time',
  VersionMismatch: 'the node came back with a version other than the target',
  ControlPlaneAway: 'the server was upgraded, but its etcd or API server did not come back in time',
  NotRebooted: 'the RolloutPolicy requires a reboot, and the node did not reboot in time',
  GateFailed: 'a gate with onTimeout: Fail did not pass in time after the upgrade',
  JobDeleted: 'the upgrade Job was deleted three times while it was running',
} as const

export type FailureReason = keyof typeof FAILURE_REASONS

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

/** By default, `endedBy` comes from BLOCKER_REASONS. */
export function blocker(
  reason: BlockerReason,
  message: string,
  more: { retryAt?: number; blockedBy?: string; endedBy?: EndedBy } = {},
): Blocker {
  return { reason, message, endedBy: BLOCKER_REASONS[reason].endedBy, ...more }
}
