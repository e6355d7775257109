/**
 * The input of `decide`, as plain data: the watched objects, the answers to earlier questions, and
 * the running timers. Nothing here does I/O or reads a clock.
 */
import type { Plan } from '../../api/plan/plan.ts'
import type { PlanCondition } from '../../api/plan/status.ts'
import type { Bundle } from '../../api/pods/bundle.ts'
import type { PayloadResult } from '../../api/pods/payload-result.ts'
import type { ProbeResult } from '../../api/pods/probe.ts'
import type { PostResult, WebhookResult } from '../../api/policy/notify.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import type { Blocker } from '../../api/reasons/reasons.ts'
import type { ParsedPlanState } from '../../api/state/plan-state.ts'
import type { ParsedRecord, PlanKey } from '../../api/state/record.ts'
import type { Settings } from '../../base/settings.ts'
import type { NodeRoles, Provisioner } from '../../kube/objects/node.ts'
import type { ControlPlaneComponent, StaticPodConfig } from '../../kube/objects/node-config.ts'
import type { NodeOption } from '../../kube/objects/node-options.ts'
import type { Taint } from '../../kube/objects/types.ts'

/**
 * When a watch has been silent for this long, its objects may be outdated, and no reconcile runs. A
 * healthy watch ends every 15 seconds.
 */
export const STALE_MS = 180_000

/**
 * In milliseconds: `wall` since the epoch, for messages and the API server; `mono` for durations.
 */
export interface Moment {
  readonly wall: number
  readonly mono: number
  /** How far the API server's clock is ahead of `wall`; missing when unknown or negligible. */
  readonly skew?: number | undefined
}

/**
 * The parts of a Node that decisions need. Reduced when it is parsed, to save memory with thousands
 * of nodes.
 */
export interface NodeView extends NodeRoles {
  readonly name: string
  readonly uid: string
  readonly resourceVersion: string
  readonly labels: Readonly<Record<string, string>>
  /** Value of the label kubernetes.io/hostname. Unique within a reconcile (hostnames.ts). */
  readonly hostname: string | undefined
  /**
   * Set when the label's value belongs to another node: that node's name. `hostname` is undefined
   * then.
   */
  readonly hostnameOwner?: string
  readonly windows: boolean
  /**
   * Whether the node's etcd member votes, as reported by the cluster; undefined when it reports
   * nothing.
   */
  readonly etcdVoter?: boolean | undefined
  /** Changes when the member is reset or joins again. */
  readonly etcdMemberName?: string | undefined
  /**
   * By the API server's clock, in milliseconds since the epoch; compared only with the creation
   * times of other objects.
   */
  readonly createdAt: number
  readonly kubeletVersion: string
  readonly staticPodConfig?: StaticPodConfig | undefined
  /** Those that a known risk is about. Undefined if there are none. */
  readonly options?: readonly NodeOption[] | undefined
  /** The `text` of each known risk's condition that its settings meet. Undefined if there is none. */
  readonly settings?: readonly string[] | undefined
  /** Changes when the machine boots. */
  readonly bootID: string
  readonly ready: 'True' | 'False' | 'Unknown'
  /**
   * Since when Ready has been Unknown, by the control plane's clock, in milliseconds since the
   * epoch.
   */
  readonly silentSince?: number | undefined
  readonly unschedulable: boolean
  /** The field manager that owns `spec.unschedulable`, from managedFields. */
  readonly cordonOwner: string | undefined
  readonly taints: readonly Taint[]
  /** The tool that provisioned the machine and upgrades it, if any. */
  readonly provisioner: Provisioner | undefined
  readonly deleting: boolean
  /** Value of the annotation drover.io/hold. */
  readonly hold: string | undefined
  /** Value of the annotation drover.io/retry. */
  readonly retry?: string | undefined
  readonly record: ParsedRecord | undefined
  /** The pending request to the policy's hooks. */
  readonly hook?: HookView | undefined
}

export interface HookView {
  /** Value of drover.io/hook-request. */
  readonly request: string
  /** Names of the other annotations with the same value. */
  readonly acks: readonly string[]
}

/** A Job with an apply or prepare pod. */
export interface JobView extends Ref {
  readonly resourceVersion: string
  readonly labels: Readonly<Record<string, string>>
  /** Value of drover.io/attempt; undefined when Drover did not create the Job. */
  readonly attempt: string | undefined
  /** Value of drover.io/claim. */
  readonly claim?: string | undefined
  readonly parallelism: number
  readonly suspend: boolean
  /** The Job controller has acknowledged `suspend`. */
  readonly suspended: boolean
  readonly createdAt: number
  readonly active: number
  readonly failedPods: number
  readonly complete: boolean
  readonly failed: { readonly reason: string; readonly message: string } | undefined
  /**
   * Set while the result is decided (FailureTarget, SuccessCriteriaMet), but Kubernetes 1.31 and
   * later withhold `Failed` or `Complete` because a pod is terminating. On a dead node that lasts
   * until the node is back or deleted.
   */
  readonly ending?: Pick<JobView, 'complete' | 'failed'> | undefined
  readonly ttlSeconds: number | undefined
  readonly deadlineSeconds: number | undefined
  readonly deleting: boolean
}

/** A pod of an apply or prepare Job, a pull pod, or a probe pod. */
export interface PodView extends Ref {
  readonly labels: Readonly<Record<string, string>>
  readonly node: string
  /** UID of the Job that created it; undefined for pull pods. */
  readonly jobUID: string | undefined
  readonly phase: string
  readonly createdAt: number
  readonly deleting: boolean
  /** A container has started, so the machine may have been changed. */
  readonly ranContainer: boolean
  /** The kubelet terminated the pod before any container started. */
  readonly endedUnstarted?: boolean
  /** The image is on the node: a container's imageID is known. */
  readonly pulled: boolean
  /**
   * Reason and message of a waiting container, e.g. ImagePullBackOff, or of the unscheduled pod.
   */
  readonly waiting: { readonly reason: string; readonly message: string } | undefined
  /** That container's image cannot be pulled. */
  readonly cannotPull?: true
  /** That container is the one of a supervised pod that has the Plan's image. */
  readonly waitsForRelease?: true
  /**
   * The payload's result when its container ended; undefined while it runs, and for other images.
   */
  readonly payloadResult?: PayloadResult | undefined
  /** Set for a probe pod whose program has finished. */
  readonly probeResult?: ProbeResult | undefined
  /** How the pod's first unsuccessful container ended, as the kubelet reports it. */
  readonly exit?:
    | { readonly code: number; readonly reason: string; readonly message: string }
    | undefined
  /** Why the kubelet has rejected or evicted the pod. */
  readonly removal?: { readonly reason: string; readonly message: string } | undefined
  /** The pod of a SUC Job whose `prepare` has not ended, so it has not cordoned the node yet. */
  readonly prepares?: boolean
  /**
   * Set if the pod runs Drover's payload, which rolls back by itself and refuses a version that
   * failed on the machine before: the image that it runs from.
   */
  readonly payloadImage?: string | undefined
  /** The checksum of the bundle that the pod runs. */
  readonly bundle?: string | undefined
  /** Set for the pod of a controller. */
  readonly controller?: PayloadImage | undefined
}

/** An image with Drover's payload, and how to pull it. */
export interface PayloadImage {
  readonly image: string
  readonly pullPolicy?: string | undefined
  readonly pullSecrets: readonly string[]
  /** Set if the image has only Node.js. */
  readonly bundle?: Bundle | undefined
}

/** The mirror pod of one of RKE2's static pods. */
export interface StaticPodView {
  readonly name: string
  readonly node: string
  readonly component: ControlPlaneComponent
  readonly image: string
  /** Changes when the pod's manifest changes, and when a new kubelet takes the pod over. */
  readonly revision: string
  /** The hash of the manifest. */
  readonly manifest: string
  /** When the container started, by the node's clock; empty unless it runs. */
  readonly startedAt: string
  /** Set if the container's last finished run failed. */
  readonly lastFailure?: { readonly exitCode: number; readonly ranMs: number } | undefined
  /** The pod is Ready and is not being deleted. */
  readonly ready: boolean
  /** Not Ready, although its container is: Kubernetes resets the pods of a node that is not Ready. */
  readonly wasReady?: true
  /** Reason and message of a waiting container. */
  readonly waiting: PodView['waiting']
}

/** A Plan from the watch. A Plan that cannot be decoded stops only itself. */
export type PlanView = Ref & { readonly key: PlanKey; readonly resourceVersion: string } & (
    | { readonly plan: Plan; readonly state: ParsedPlanState; readonly managers?: RequestManagers }
    | {
        readonly plan: undefined
        /** The decoding error, with the field's name. */
        readonly error: string
        readonly generation: number
        readonly observedGeneration?: number | undefined
        /** The readable part of its status. */
        readonly applying: readonly string[]
        readonly queued?: string | undefined
        readonly conditions: readonly PlanCondition[]
      }
  )

/** The field managers of a Plan's `spec.version` and of its drover.io/rollback. */
export interface RequestManagers {
  readonly version: string | undefined
  readonly rollback: string | undefined
}

/** What is known of a node's last heartbeat. Each one renews the node's Lease. */
export interface Heartbeat {
  /** The last heartbeat happened after this monotonic time; undefined when unknown. */
  readonly after: number | undefined
  /** The Lease's duration. The kubelet sends four heartbeats in that time. */
  readonly leaseSeconds?: number | undefined
  /** The API server's message when it refuses to return the node's Lease. */
  readonly refused?: string | undefined
}

/** The API server's response to the last eviction of a pod. */
export interface EvictionAnswer {
  readonly at: number
  /**
   * True when the eviction was accepted; false when it was refused, with the reason in `message`.
   */
  readonly sent: boolean
  readonly message: string
  /**
   * Refused because of a missing permission, not by a PodDisruptionBudget or an admission webhook.
   */
  readonly forbidden?: boolean
  /**
   * The API server failed, was busy, or refused because of the namespace, which says nothing about
   * the pod.
   */
  readonly undecided?: boolean
  /** Refused because the pod's namespace is being deleted. */
  readonly namespaceTerminating?: boolean
  /** Refused by a PodDisruptionBudget. */
  readonly byBudget?: boolean
}

/**
 * A problem found while executing steps: the API server rejected one, or a claim was withdrawn. It
 * is reported on the node or on the Plan.
 */
export interface WriteError {
  /** Undefined when it concerns every Plan that reports the node. */
  readonly plan: PlanKey | undefined
  readonly node: string | undefined
  readonly blocker: Blocker
}

/** An answer that was fetched on request; `at` is monotonic. */
export type Fresh<T> = { readonly at: number } & (
  | {
      readonly is: 'Ok'
      readonly value: T
      /** From `at` until the read ended. An estimate takes no time. */
      readonly tookMs?: number
    }
  /**
   * `refused` is set when the server refused the request (4xx) and would refuse it again. Otherwise
   * there was no usable answer.
   */
  | {
      readonly is: 'Failed'
      readonly error: string
      readonly refused?: boolean
      /** The error lasts until an operator fixes it. */
      readonly needsOperator?: true
    }
)

/** What the controller has observed and done itself. */
export interface Observed {
  /** Heartbeats by node. */
  readonly heartbeats: ReadonlyMap<string, Heartbeat>
  /**
   * Whether a Job whose pods are gone has started no container on its node, by the Job's UID.
   * Unknown to a new leader.
   */
  readonly unstarted?: ReadonlyMap<string, boolean>
  /** Responses to evictions, by pod UID. */
  readonly evictions: ReadonlyMap<string, EvictionAnswer>
  /** Blockers that guards found with fresh reads, by node name; reported until the next attempt. */
  readonly rechecks: ReadonlyMap<string, Blocker>
  readonly writeErrors: ReadonlyMap<string, WriteError>
  /** IDs of notifications that were delivered or abandoned. */
  readonly notified: ReadonlySet<string>
  /** Results of test notifications, by ID. */
  readonly tested?: ReadonlyMap<string, readonly WebhookResult[]>
  /** This leader's latest attempt for each webhook, by `webhookKey`. */
  readonly lastPosts?: ReadonlyMap<string, PostResult>
  /** The fields of a Plan's status that the installed CRD does not store. */
  readonly prunedFields?: ReadonlySet<string>
}

/**
 * Why the cluster cannot be read completely, and what resolves it: an operator grants a permission,
 * or a broken watch recovers.
 */
export interface ReadRefusal {
  readonly message: string
  readonly endedBy: 'person' | 'cluster'
}

export interface ClusterState {
  readonly settings: Settings
  readonly now: Moment
  /**
   * Plans of all namespaces. Those outside settings.namespace count only as users of nodes, if at
   * all.
   */
  readonly plans: readonly PlanView[]
  /** RolloutPolicies of all namespaces; undefined until they are listed. */
  readonly policies: readonly PolicyView[] | undefined
  readonly nodes: readonly NodeView[]
  readonly jobs: readonly JobView[]
  readonly pods: readonly PodView[]
  readonly staticPods: readonly StaticPodView[]
  /** Value of drover.io/hold on the Plans' namespace. */
  readonly namespaceHold: string | undefined
  /** For notifications. */
  readonly clusterName?: string | undefined
  /** `drover uninstall` is the leader: only upgrades that have started continue. */
  readonly uninstalling?: boolean | undefined
  /**
   * Set when not all watched objects can be read: a permission is missing, or a watch stays broken.
   */
  readonly refusal?: ReadRefusal | undefined
  readonly observed: Observed
  /** Answers to the questions of earlier reconciles (`questions.ts`), by kind and subject. */
  readonly answers: ReadonlyMap<string, Fresh<unknown>>
  /** Keys of the questions whose read is in progress. */
  readonly reading?: ReadonlySet<string>
  /** When each running timer was started (`timers.ts`). */
  readonly timers: ReadonlyMap<string, Moment>
  /** Claims that this leader confirmed: `<planUID>/<hash>/<node UID>`. */
  readonly confirmed: ReadonlySet<string>
}

export interface Ref {
  readonly namespace: string
  readonly name: string
  readonly uid: string
}
