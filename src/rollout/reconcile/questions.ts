/**
 * What a reconcile can read from the cluster beyond the watches. To add a question, add an entry to
 * `Questions` and a file in `controller/gather/` that answers it.
 */
import type { GateCheck } from '../../api/policy/gates-and-hooks.ts'
import type { ChartChange } from '../../api/releases/bundled-crds.ts'
import type { InstalledChart } from '../../api/releases/crd-hazard.ts'
import type { CrdInventory } from '../../api/releases/crd-inventory.ts'
import type { Pod, PodDisruptionBudget, Secret } from '../../kube/objects/types.ts'
import type { AddOnQuery, AddOnReport } from './add-ons.ts'
import type { Fresh, PodView, Ref } from './cluster-state.ts'
import type { UnschedulablePod, WorkloadView } from './workload.ts'

interface Asked<Answer, Details = unknown> {
  readonly answer: Answer
  /** Further input for the answer. */
  readonly details: Details
}

/** Questions by kind. `About` identifies a question among others of its kind. */
export interface Questions {
  /** The pods on a node; a `maxAgeMs` of 0 forces a consistent list. About: the node's name. */
  readonly drain: Asked<DrainView>
  /** The PodDisruptionBudgets of the cluster. About: `all`. */
  readonly budgets: Asked<readonly PodDisruptionBudget[]>
  /** A workload and its pods; with `listsAll`, also those of a large one. About: its ID. */
  readonly workload: Asked<WorkloadView, { readonly listsAll?: boolean }>
  /** The cluster's pods that fit on no node. About: nothing. */
  readonly unschedulablePods: Asked<readonly UnschedulablePod[]>
  /** Dry runs of the evictions of a node's pods. About: the node's name. */
  readonly tries: Asked<
    EvictionTries,
    { readonly pods: readonly Ref[]; readonly graceSeconds?: number }
  >
  /** Volumes that are attached to the node, for messages. About: the node's name. */
  readonly attachments: Asked<readonly string[]>
  /** Reads a node's Lease into `ClusterState.observed.heartbeats`. About: the node's name. */
  readonly heartbeat: Asked<true>
  /** The version in a release channel, with any that it names as withdrawn. About: its URL. */
  readonly channel: Asked<string | Withdrawal, { readonly latestVersion: string }>
  /** The UID of the namespace kube-system; empty when it may not be read. About: nothing. */
  readonly clusterID: Asked<string>
  /** A Secret of the Plans' namespace; null when it does not exist. About: its name. */
  readonly secret: Asked<Secret | null>
  /** The end of a pod's log. About: the pod's UID. */
  readonly log: Asked<string, { readonly namespace: string; readonly pod: string }>
  /**
   * The result of a gate's check. About: a key of the check. `namespace` is that of the Secrets
   * that the check names.
   */
  readonly gate: Asked<GateSeen, { readonly namespace: string; readonly check: GateCheck }>
  /** A server-side dry run of the apply pod. About: `<planKey>/<hash>`. */
  readonly dryRun: Asked<true, { readonly namespace: string; readonly pod: Pod }>
  /**
   * The cluster's etcd snapshots; `unknown` when the API server has no such kind. About: `etcd`.
   */
  readonly snapshots: Asked<readonly SnapshotView[] | 'unknown'>
  /** The charts and workloads, or why the API server refuses to list any. About: nothing. */
  readonly addOns: Asked<AddOnReport | { readonly refused: string }, AddOnQuery>
  /** The CRDs that a change of a bundled chart could delete. About: a key of the change. */
  readonly crds: Asked<InstalledChart, { readonly change: ChartChange }>
  /** The CRDs of all bundled charts. About: `now`, or the UID and hash of the Plan that records them. */
  readonly crdInventory: Asked<CrdInventory>
  /** Some of the cluster's Ready DNS pods. About: nothing. */
  readonly dnsPods: Asked<readonly DnsPod[]>
  /** kured's DaemonSet with its lock; null when there is none. About: `lock`. */
  readonly kured: Asked<KuredView | null>
  /**
   * Whether a Plan of another namespace is deleted, or is being deleted, alone or with its
   * namespace. About: its key and UID.
   */
  readonly planDeleted: Asked<boolean, { readonly plan: string; readonly uid: string }>
  /** An apply Job that the watch does not show. About: the UIDs of the node and the Job. */
  readonly job: Asked<
    UnwatchedJob,
    { readonly namespace: string; readonly node: string; readonly jobUID: string }
  >
}

export interface DnsPod {
  readonly node: string
  readonly address: string
}

export interface Withdrawal {
  /** Undefined if the channel has no release to offer in their place. */
  readonly version: string | undefined
  readonly withdrawn: readonly string[]
}

export interface UnwatchedJob {
  /**
   * `Gone`: it creates no more pods. `Unknown`: it may exist in another namespace, whose Jobs
   * Drover may not read.
   */
  readonly state: 'Exists' | 'Gone' | 'Unknown'
  /** Empty when the state is `Exists`. */
  readonly pods: readonly PodView[]
}

export type QuestionKind = keyof Questions

/** Fetched only when there is no answer yet, or the last one is older than `maxAgeMs`. */
export type Question<K extends QuestionKind = QuestionKind> = {
  readonly [kind in K]: {
    readonly kind: kind
    readonly about: string
    readonly maxAgeMs: number
  } & Questions[kind]['details']
}[K]

/** The last argument of `Reconcile.ask`, for the kinds that need one. */
export type Details<K extends QuestionKind> = unknown extends Questions[K]['details']
  ? []
  : [Questions[K]['details']]

export type Answer<K extends QuestionKind> = Fresh<Questions[K]['answer']>

export const questionKey = ({
  kind,
  about,
}: {
  readonly kind: QuestionKind
  readonly about: string
}): string => `${kind} ${about}`

export interface DrainView {
  readonly pods: readonly DrainPod[]
  /**
   * Set when the pods come from the API server's cache: the monotonic time of the last consistent
   * list. Later pods may be missing.
   */
  readonly consistentAt?: number
  /** The existing DaemonSets among those that own the pods, as `namespace/name`. */
  readonly daemonSets: ReadonlySet<string>
}

/** Results of dry-run evictions, by pod UID. */
export interface EvictionTries {
  readonly asked: ReadonlySet<string>
  /** The API server's message for each refused eviction. */
  readonly refused: ReadonlyMap<string, string>
}

export type GateSeen =
  | {
      readonly is: 'verdict'
      readonly met: boolean
      /** The value that was found, and the expected one. */
      readonly message: string
    }
  /** Unfinished pods that should be absent. */
  | {
      readonly is: 'pods'
      readonly pods: readonly {
        readonly namespace: string
        readonly name: string
        readonly node: string
      }[]
    }

/** The part of kured's DaemonSet that concerns its lock. */
export interface KuredView {
  readonly uid: string
  readonly resourceVersion: string
  /** The annotation's value. */
  readonly lock: string | undefined
  /** How many nodes kured may reboot at once. */
  readonly owners: number
}

/** An etcd snapshot, as reported by its server. */
export interface SnapshotView {
  readonly name: string
  readonly node: string
  /** By the server's clock, in milliseconds since the epoch; 0 when unknown. */
  readonly createdAt: number
  /** Ready to use, and not empty. */
  readonly usable: boolean
}

/**
 * A pod on a node that is drained. It has only the fields that a drain uses; see
 * `controller/gather/drain-pod.ts`.
 */
export type DrainPod = Pod
