/** What the controller has read about the cluster's charts and workloads. */
import type { Toleration } from '../../kube/objects/types.ts'

export type AddOnKind = 'Deployment' | 'DaemonSet' | 'StatefulSet' | 'Job'

export interface ObjectName {
  readonly kind: AddOnKind
  /** Undefined for kube-system. */
  readonly namespace?: string | undefined
  readonly name: string
}

export interface AddOn extends ObjectName {
  /** What installed it, if it says so: RKE2 or K3s, or a user's chart or Service. */
  readonly origin?: 'Release' | 'Application' | undefined
  /** By the API server's clock, in milliseconds since the epoch. */
  readonly createdAt?: number
}

/** A workload that lacks available pods, or the Job of a bundled chart that is not installed. */
export interface AddOnFault extends AddOn {
  readonly message: string
  /** The chart is probably installed, so it does not count as broken before a rollout. */
  readonly isUnconfirmed?: boolean
  /** Numbers of pods. */
  readonly missing: number
  readonly available: number
  /** Undefined unless a rolling update is unfinished. */
  readonly updated?: number | undefined
  /** Of its pods. */
  readonly nodeSelector?: Readonly<Record<string, string>> | undefined
  readonly tolerations?: readonly Toleration[] | undefined
}

/** What a cluster must not lose. */
export type EssentialService = 'DNS' | 'CNI' | 'ingress'

/** A kind that could not be listed in all namespaces. */
export interface Unread {
  readonly kind: AddOnKind
  readonly cause: 'Refused' | 'TooLarge'
  readonly why: string
  /** The namespaces in which it was listed. */
  readonly except: readonly string[]
}

export interface AddOnQuery extends Pick<AddOnReport, 'failedCharts'> {
  /** Those that policies add. */
  readonly namespaces?: readonly string[]
  /** Only then are `crashLoops` read. */
  readonly isForBaseline?: boolean
  /** The IDs in the stored baseline. */
  readonly alreadyDown?: readonly string[]
  /** Asks for `areChartsKept`, by the manifests that were applied since this stamp. */
  readonly appliedSince?: number | undefined
}

export interface AddOnReport {
  /** Of all namespaces. */
  readonly faults: readonly AddOnFault[]
  /** The faults of workloads whose pods keep crashing, as if all those pods were down now. */
  readonly crashLoops?: readonly AddOnFault[] | 'NotRead'
  /** How long a workload that kept crashing may seem to work, by its ID. */
  readonly relapseMs?: ReadonlyMap<string, number>
  /** The workloads that provide a service. Undefined if unknown, as in a rehearsal. */
  readonly providers?: readonly (AddOn & { readonly service: EssentialService })[] | undefined
  /** When the newest Job of a bundled chart was created, if there is one. */
  readonly chartsCreatedAt?: number | undefined
  /** A server has applied the manifests of all bundled charts, and none needs a new Job. */
  readonly areChartsKept?: boolean | undefined
  /** As in the health record. */
  readonly failedCharts?: Readonly<Record<string, string>> | undefined
  readonly unread?: readonly Unread[]
  /** How many requests the next report will take. */
  readonly requests?: number
}
