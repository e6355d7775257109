/** What is read of a Deployment, StatefulSet or ReplicaSet whose pods a drain moves. Types only. */
import type { OwnerReference } from '../../kube/objects/types.ts'
import type { Ref } from './cluster-state.ts'

/** `Kind/namespace/name` */
export type WorkloadID = string

export type WorkloadView =
  | PresentWorkload
  | { readonly is: 'Gone' }
  /** The controller may not read it. */
  | { readonly is: 'Forbidden'; readonly why: string }

export interface PresentWorkload {
  readonly is: 'Present'
  readonly ref: Ref
  readonly desired: number
  /** RKE2 or K3s has installed it. */
  readonly isAddOn: boolean
  /** A StatefulSet that creates a pod only while all earlier ones are Ready. */
  readonly isOrdered: boolean
  /** The keys of its selector's `matchLabels`. */
  readonly selectedLabels: readonly string[]
  readonly usesHostNetwork?: boolean | undefined
  readonly minReadyMs: number
  /** How long its own settings allow a pod to start. */
  readonly startMs: number
  /** The same by its probes alone. */
  readonly probeMs?: number
  /** Why it must not have one pod more than desired, apart from its pods and budgets. */
  readonly surgeObstacle: string | undefined
  /** Why the API server refuses its new pods, for example because of a quota. */
  readonly replicaFailure?: string | undefined
  /** Those that have not finished. */
  readonly pods: readonly WorkloadPod[]
  /**
   * When the template of its crashing pods was created, or 0 if that is no update. Undefined if no
   * pod crashes, or if the age is unknown.
   */
  readonly crashingTemplateAt?: number | undefined
  /** Set for a large workload, whose `pods` are only those without a node. From its status. */
  readonly unlisted?:
    | { readonly ready: number; readonly starting: number; readonly resourceVersion: string }
    | undefined
}

export interface WorkloadPod extends Ref {
  readonly resourceVersion: string
  /** Empty until it is scheduled. */
  readonly node: string
  /** By the API server's clock, in milliseconds since the epoch. */
  readonly createdAt: number
  readonly condition: PodCondition
  readonly claims: readonly string[]
  /** Undefined unless it belongs to a Deployment. */
  readonly replicaSet: ReplicaSetOfPod | undefined
  readonly isDetached: boolean
  /** Its annotation lets it stop before its replacement starts. */
  readonly stopsFirst: boolean
  /** Apart from its controller, and the Deployment that stands in for that. */
  readonly otherOwners: readonly OwnerReference[]
}

export interface UnschedulablePod extends Pick<WorkloadPod, 'namespace' | 'name' | 'createdAt'> {
  /** See `podOwnerID`. */
  readonly owner: string
}

export type PodCondition =
  /** `since` is by the node's clock. `recentCrashes` is 0 once it has far outlasted its last run. */
  | { readonly is: 'Ready'; readonly since: number; readonly recentCrashes: number }
  /** No container runs while it is `Creating`. */
  | { readonly is: 'Creating' | 'Starting' | 'Terminating' }
  /** Detached, taken out of its Services, and about to be evicted. */
  | { readonly is: 'Retired' }
  | { readonly is: 'Failing' | 'Unschedulable'; readonly why: string }

export interface ReplicaSetOfPod {
  readonly name: string
  readonly uid: string
  readonly hash: string
}
