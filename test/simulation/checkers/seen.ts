/**
 * The fields of API objects that the judge reads. Most are optional, because objects are taken as
 * they were written.
 */
export interface Meta {
  readonly name: string
  readonly namespace?: string
  readonly uid: string
  readonly generation?: number
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
  readonly deletionTimestamp?: string
  readonly ownerReferences?: readonly {
    readonly kind: string
    readonly name: string
    readonly uid: string
  }[]
}

interface Condition {
  readonly type: string
  readonly status: string
  readonly reason?: string
  readonly message?: string
  readonly lastHeartbeatTime?: string
}

interface SeenHold {
  readonly reason?: string
  readonly message?: string
  readonly endedBy?: string
}

export interface SeenNode {
  readonly metadata: Meta
  readonly spec?: {
    readonly unschedulable?: boolean
    readonly taints?: readonly {
      readonly key: string
      readonly effect: string
      readonly value?: string
    }[]
  }
  readonly status?: {
    readonly conditions?: readonly Condition[]
    readonly nodeInfo?: { readonly kubeletVersion?: string; readonly bootID?: string }
  }
}

export interface Requirement {
  readonly key: string
  readonly operator: string
  readonly values?: readonly string[]
}

export interface Selector {
  readonly matchLabels?: Readonly<Record<string, string>>
  readonly matchExpressions?: readonly Requirement[]
}

export interface SeenContainer {
  readonly image?: string
  readonly command?: readonly string[]
  readonly args?: readonly string[]
}

interface Toleration {
  readonly key?: string
  readonly operator?: string
  readonly value?: string
  readonly effect?: string
}

export interface SeenPlan {
  readonly metadata: Meta
  readonly spec: {
    readonly concurrency?: number
    readonly jobActiveDeadlineSecs?: number
    readonly version?: string
    readonly channel?: string
    readonly cordon?: boolean
    readonly drain?: {
      readonly ignoreDaemonSets?: boolean
      readonly disableEviction?: boolean
      readonly timeout?: string | number
      readonly skipWaitForDeleteTimeout?: number
      readonly podSelector?: Selector
    }
    readonly prepare?: { readonly image: string; readonly args?: readonly string[] }
    readonly upgrade: SeenContainer & { readonly image: string }
    readonly nodeSelector?: Selector
    readonly exclusive?: boolean
    readonly window?: {
      readonly days?: readonly string[]
      readonly startTime?: string
      readonly endTime?: string
    }
    readonly secrets?: readonly { readonly name: string; readonly ignoreUpdates?: boolean }[]
    readonly tolerations?: readonly Toleration[]
  }
  readonly status?: {
    readonly conditions?: readonly Condition[]
    readonly latestVersion?: string
    readonly latestHash?: string
    readonly applying?: readonly string[] | null
    readonly nodeCounts?: { readonly failed?: number }
    readonly nodeStatuses?: readonly (SeenHold & { readonly name?: string })[]
    readonly leadingHold?: SeenHold
    readonly health?: { readonly state: string; readonly message?: string }
    readonly qualified?: readonly { readonly version: string; readonly qualifiedAt: string }[]
    readonly upcoming?: readonly unknown[]
  }
}

export interface SeenPod {
  readonly metadata: Meta
  readonly spec?: {
    readonly nodeName?: string
    readonly initContainers?: readonly SeenContainer[]
    readonly containers?: readonly SeenContainer[]
    readonly affinity?: unknown
    readonly tolerations?: readonly Toleration[]
  }
  readonly status?: {
    readonly phase?: string
    readonly initContainerStatuses?: readonly { readonly imageID?: string }[]
    readonly containerStatuses?: readonly {
      readonly imageID?: string
      readonly state?: {
        readonly terminated?: { readonly exitCode: number; readonly message?: string }
      }
    }[]
  }
}

/** A PodDisruptionBudget. */
export interface SeenBudget {
  readonly metadata: Meta
  readonly spec?: { readonly selector?: Selector }
  readonly status?: { readonly desiredHealthy?: number; readonly expectedPods?: number }
}

export interface SeenJob {
  readonly metadata: Meta
  readonly spec: {
    readonly parallelism?: number
    readonly suspend?: boolean
    readonly activeDeadlineSeconds?: number
    readonly template: {
      readonly metadata?: { readonly labels?: Readonly<Record<string, string>> }
      readonly spec?: {
        readonly containers?: readonly SeenContainer[]
        readonly affinity?: unknown
      }
    }
  }
  readonly status?: {
    readonly conditions?: readonly Condition[]
    readonly succeeded?: number
    readonly failed?: number
  }
}

/** The node record, which the controller keeps in an annotation of the Node. */
export interface SeenRecord {
  readonly nodeUID?: string
  readonly cordon?: { readonly plan?: string; readonly adopted?: unknown }
  readonly work?: {
    readonly plan: string
    readonly planUID?: string
    readonly hash?: string
    readonly from?: string
    readonly target?: string
    readonly attempt?: number
    /** The value of drover.io/retry that the controller had seen when it took the node. */
    readonly retry?: string
    /** The Plan's generation that it had seen then. */
    readonly generation?: number
    readonly claim?: string
    readonly claimedAt?: string
    /** When all hooks before the cordon had agreed. */
    readonly hookedAt?: string
    readonly startedAt?: string
    readonly jobUID?: string
    readonly provenAt?: string
    readonly adopted?: boolean
    /** How often the apply Job was deleted under way. */
    readonly deletions?: number
    readonly supervision?: object
  }
  readonly past?: Readonly<
    Record<
      string,
      {
        readonly hash?: string
        readonly from?: string
        readonly result?: string
        readonly releasesLeft?: readonly string[]
        readonly reason?: string
        readonly message?: string
      }
    >
  >
  readonly blocked?: Readonly<Record<string, SeenBlocked>>
}

/** A drain that did not end in time. */
interface SeenBlocked {
  readonly hash: string
  readonly how: string
  readonly attempts: number
  /** The value of drover.io/retry, and the Plan's generation, when the node was taken. */
  readonly retrySeen?: string
  readonly generation?: number
}

export const RECORD = 'drover.io/node-upgrade'

export function recordOf(node: SeenNode | undefined): SeenRecord | undefined {
  const text = node?.metadata.annotations?.[RECORD]
  if (text === undefined) return undefined
  try {
    return JSON.parse(text) as SeenRecord
  } catch {
    return undefined
  }
}

/** The entry of `status.applying` that is only next in line, if there is one. */
export function queuedOf(plan: Pick<SeenPlan, 'status'> | undefined): string | undefined {
  const { applying, conditions, nodeCounts } = plan?.status ?? {}
  const named = conditions?.find(
    ({ type, status }) => type === 'Queued' && status === 'True',
  )?.message
  return applying?.length === 1 && applying[0] === named && (nodeCounts?.failed ?? 0) === 0
    ? named
    : undefined
}

/** Hostnames of the nodes that hold a slot of the Plan. */
export function slotsOf(plan: Pick<SeenPlan, 'status'> | undefined): readonly string[] {
  return queuedOf(plan) === undefined ? (plan?.status?.applying ?? []) : []
}

export function keyOf(meta: Meta): string {
  return `${meta.namespace ?? ''}/${meta.name}`
}

export function hostnameOf(node: SeenNode): string | undefined {
  return node.metadata.labels?.['kubernetes.io/hostname']
}

export function isCordoned(node: SeenNode | undefined): boolean {
  return node?.spec?.unschedulable === true
}

/** Somebody holds the node by its annotation. */
export function isHeld({ metadata }: SeenNode): boolean {
  return (metadata.annotations?.['drover.io/hold'] ?? 'false') !== 'false'
}

export function isReady(node: SeenNode): boolean {
  return node.status?.conditions?.find((condition) => condition.type === 'Ready')?.status === 'True'
}

export function isServer(node: SeenNode): boolean {
  return node.metadata.labels?.['node-role.kubernetes.io/control-plane'] === 'true'
}

export function isEtcd(node: SeenNode): boolean {
  return node.metadata.labels?.['node-role.kubernetes.io/etcd'] === 'true'
}

export function kubeletOf(node: SeenNode | undefined): string {
  return node?.status?.nodeInfo?.kubeletVersion ?? ''
}

/** Returns true for a Job that may run pods and has not ended. */
export function isLive(job: SeenJob | undefined): boolean {
  return (
    job !== undefined &&
    (job.spec.parallelism ?? 1) > 0 &&
    job.spec.suspend !== true &&
    jobEnd(job) === undefined &&
    job.metadata.deletionTimestamp === undefined
  )
}

export function jobEnd(job: SeenJob): 'Complete' | 'Failed' | undefined {
  const ended = job.status?.conditions?.find(
    (condition) =>
      (condition.type === 'Complete' || condition.type === 'Failed') && condition.status === 'True',
  )
  return ended?.type as 'Complete' | 'Failed' | undefined
}

/** Returns true when the pod no longer runs. */
export function podEnded(pod: SeenPod): boolean {
  return pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed'
}

export function selects(
  selector: Selector | undefined,
  labels: Readonly<Record<string, string>>,
): boolean {
  if (selector === undefined) return false
  if (Object.entries(selector.matchLabels ?? {}).some(([key, value]) => labels[key] !== value))
    return false
  return (selector.matchExpressions ?? []).every((wanted) => {
    const value = labels[wanted.key]
    if (wanted.operator === 'Exists') return value !== undefined
    if (wanted.operator === 'DoesNotExist') return value === undefined
    const among = value !== undefined && (wanted.values ?? []).includes(value)
    return wanted.operator === 'In' ? among : !among
  })
}
