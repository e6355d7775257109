/**
 * SUC's Plan (`upgrade.cattle.io/v1`) after decoding (decode-plan.ts), with all fields of v0.20
 * under their original names.
 */
import type { JsonObject } from '../../base/json.ts'
import type {
  EnvFromSource,
  EnvVar,
  LabelSelector,
  LocalObjectReference,
  SecurityContext,
  Toleration,
} from '../../kube/objects/types.ts'

export interface Plan {
  readonly metadata: PlanMetadata
  readonly spec: PlanSpec
  readonly status: PlanStatus
  /**
   * The object as SUC's Go types would encode it, for the paths of the digest annotation. Integers
   * are exact. Only set for Plans with that annotation.
   */
  readonly encoded?: JsonObject
}

export interface PlanMetadata {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly resourceVersion: string
  readonly generation: number
  readonly creationTimestamp?: string
  readonly deletionTimestamp?: string
  readonly labels: Readonly<Record<string, string>>
  readonly annotations: Readonly<Record<string, string>>
}

/**
 * Fields that SUC's types omit when empty are missing here if they have a zero value (`''`, `0`,
 * `false`, an empty list).
 */
export interface PlanSpec {
  /** Number of nodes upgraded at once. SUC reads a missing value as 0, and claims no node. */
  readonly concurrency?: number
  /** In seconds. Missing or negative: the controller's setting. 0: no deadline. */
  readonly jobActiveDeadlineSecs?: number
  /** A missing selector matches nothing, `{}` matches everything. */
  readonly nodeSelector?: LabelSelector
  readonly serviceAccountName?: string
  readonly channel?: string
  readonly version?: string
  readonly secrets?: readonly SecretSpec[]
  readonly tolerations?: readonly Toleration[]
  readonly exclusive?: boolean
  readonly window?: TimeWindowSpec
  readonly prepare?: ContainerSpec
  readonly upgrade: ContainerSpec
  readonly cordon?: boolean
  readonly drain?: DrainSpec
  readonly imagePullSecrets?: readonly LocalObjectReference[]
  /** A valid Go duration, normalized: `90s` reads as `1m30s`. May be negative. */
  readonly postCompleteDelay?: string
  readonly priorityClassName?: string
  readonly postCompleteLabels?: Readonly<Record<string, string>>
}

export interface SecretSpec {
  readonly name: string
  /** Mount path; empty for /run/system-upgrade/secrets/<name>. */
  readonly path: string
  /** If true, a change of this Secret does not change the hash, and it may be missing. */
  readonly ignoreUpdates?: boolean
  readonly defaultMode?: number
}

export interface TimeWindowSpec {
  readonly days?: readonly string[]
  readonly startTime?: string
  readonly endTime?: string
  readonly timeZone?: string
}

export interface ContainerSpec {
  readonly image: string
  readonly command?: readonly string[]
  readonly args?: readonly string[]
  readonly envs?: readonly EnvVar[]
  readonly envFrom?: readonly EnvFromSource[]
  readonly volumes?: readonly HostPathVolume[]
  readonly securityContext?: SecurityContext
}

export interface HostPathVolume {
  readonly name: string
  readonly source: string
  readonly destination: string
}

export interface DrainSpec {
  /** Integer nanoseconds (any int64, hence bigint beyond 2^53) or a Go duration string. */
  readonly timeout?: number | bigint | string
  /** In seconds. Negative: the pod's own. */
  readonly gracePeriod?: number
  readonly deleteLocalData?: boolean
  readonly deleteEmptydirData?: boolean
  readonly ignoreDaemonSets?: boolean
  readonly force?: boolean
  readonly disableEviction?: boolean
  /** Seconds. */
  readonly skipWaitForDeleteTimeout?: number
  readonly podSelector?: LabelSelector
}

export interface PlanStatus {
  readonly conditions: readonly PlanCondition[]
  readonly latestVersion: string
  readonly latestHash: string
  /** Hostname labels of the nodes that occupy a slot. */
  readonly applying: readonly string[]
  /**
   * Hostname of the node that is next in line while no node occupies a slot. Stored as part of
   * `applying`; see queued.ts.
   */
  readonly queued?: string | undefined
  readonly observedGeneration?: number
  readonly nodeCounts?: NodeCounts
  readonly nodeStatuses?: readonly NodeStatus[]
  readonly leadingHold?: LeadingBlocker
  readonly history?: readonly NodeUpgrade[]
  readonly upcoming?: readonly UpcomingRelease[]
  readonly health?: ClusterHealth
  readonly qualified?: readonly QualifiedVersion[]
  /** `Protect`, or missing under `Report`. */
  readonly workloads?: string
  readonly workloadsNotReturned?: readonly MissingWorkload[]
}

/** A workload that lacks more pods than before the rollout. For users. */
export interface MissingWorkload {
  /** As in the policy's `health.ignore`. */
  readonly name: string
  readonly message: string
}

/** A release that the channel has returned and the Plan has not started. For users. */
export interface UpcomingRelease {
  /** With `+`, as the release is named. */
  readonly version: string
  readonly firstSeen: string
  /** Missing if the release will not start as things are. */
  readonly startsAt?: string
  /** One of BLOCKER_REASONS, `ReleaseSoaking` or `Superseded`. */
  readonly reason: string
  readonly message: string
}

/** How the cluster compares with its state before the rollout. For users. */
export interface ClusterHealth {
  /** `Healthy`, `Degraded` or `Unknown`. */
  readonly state: string
  readonly since: string
  /** What is wrong, or what cannot be checked. */
  readonly message?: string
  /** When the soak ends if the cluster stays healthy. */
  readonly qualifiesAt?: string
  /** Those that are not Up, the worst first. */
  readonly components?: readonly ComponentHealth[]
}

export interface ComponentHealth {
  /** As in the policy's `health.ignore`. */
  readonly name: string
  /** `Down`, `Settling` or `AlreadyDown`. */
  readonly state: string
  readonly reason?: string
  readonly message: string
  /** When Settling ends. Missing while a node in progress or an older server explains it. */
  readonly deadline?: string
}

/** A version with which the cluster has stayed healthy for the policy's `release.soak`. */
export interface QualifiedVersion {
  /** With `+`, as the release is named. */
  readonly version: string
  /** What the nodes ran before; missing if unknown, or if they were installed with this version. */
  readonly from?: string
  readonly healthySince: string
  readonly qualifiedAt: string
  /** Why it turned out to be bad later, such as `ClusterDegraded`. */
  readonly revoked?: string
}

/**
 * The main reason why the Plan is waiting; missing if it is not. For users; no decision depends on
 * it.
 */
export interface LeadingBlocker {
  /** One of BLOCKER_REASONS. */
  readonly reason: string
  readonly message: string
  readonly since: string
  /** Missing if the whole Plan is blocked. */
  readonly node?: string
  /** What can resolve the blocker: `time`, `cluster` or `person`. */
  readonly endedBy: string
  /** The blocking object, as `kind/namespace/name`. */
  readonly blockedBy?: string
  /** When the wait ends, if it ends by itself. */
  readonly retryAt?: string
}

export interface PlanCondition {
  readonly type: string
  readonly status: 'True' | 'False' | 'Unknown'
  readonly reason?: string
  readonly message?: string
  readonly lastUpdateTime?: string
  readonly lastTransitionTime?: string
}

/** For users. Only `failed` is read back, by queued.ts. */
export interface NodeCounts {
  readonly selected: number
  readonly done: number
  readonly inFlight: number
  readonly failed: number
  readonly held: number
}

/**
 * For users; no decision depends on it. At most 20 entries: nodes that have failed or are in
 * progress, then waiting ones.
 */
export interface NodeStatus {
  readonly name: string
  readonly phase: string
  /** When it began to wait for `reason`. */
  readonly since?: string
  /** One of BLOCKER_REASONS. */
  readonly reason?: string
  readonly message?: string
  /** Unblocked by `time`, `cluster` or `person`. */
  readonly endedBy?: string
  /** The object that blocks the node, as `kind/namespace/name`. */
  readonly blockedBy?: string
  /** Latest time at which the upgrade is marked as failed if nothing changes. */
  readonly failsAt?: string
}

/** An upgrade of a node that is in progress, has failed, or has succeeded. */
export interface NodeUpgrade {
  /** Name of the node. */
  readonly node: string
  /** The kubelet's version before the upgrade. */
  readonly from?: string
  readonly version: string
  /** When the node was claimed. It is cordoned and drained between this time and `startedAt`. */
  readonly claimedAt: string
  readonly startedAt?: string
  /** The Plan's drain was skipped, because the pods had no other node, or no safe one. */
  readonly drainSkipped?: boolean
  /** When the node was back in service. */
  readonly doneAt?: string
}

export const KSTATUS_CONDITIONS: ReadonlySet<string> = new Set(['Ready', 'Reconciling', 'Stalled'])

/** Conditions that SUC does not know. */
export const ADDED_CONDITIONS: ReadonlySet<string> = new Set([
  ...KSTATUS_CONDITIONS,
  'Supervised',
  'NetworkChecked',
])

/** Status fields that SUC does not know. */
export const ADDED_STATUS_FIELDS = [
  'observedGeneration',
  'nodeCounts',
  'nodeStatuses',
  'leadingHold',
  'history',
  'upcoming',
  'health',
  'qualified',
  'workloads',
  'workloadsNotReturned',
] as const
