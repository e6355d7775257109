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
import type { PlanStatus } from './status.ts'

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

export const KSTATUS_CONDITIONS: ReadonlySet<string> = new Set(['Ready', 'Reconciling', 'Stalled'])

/** Conditions that SUC does not know. */
export const ADDED_CONDITIONS: ReadonlySet<string> = new Set([
  ...KSTATUS_CONDITIONS,
  'Supervised',
  'NetworkChecked',
])
