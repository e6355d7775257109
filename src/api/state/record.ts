/**
 * The node record: Drover's state for a node, stored as JSON in one annotation of the node. Unknown
 * keys are kept when it is written again. A record that has an unknown version or cannot be parsed
 * is never overwritten.
 */
import * as z from 'zod'
import { cachedByText } from '../../base/cached.ts'
import { nodeProbeSchema } from '../pods/probe.ts'
import { comparedBinarySchema } from '../pods/release-origin.ts'
import { WORKLOAD_ID } from '../policy/workloads.ts'
import { parseStoredJson } from './stored-json.ts'

/** `namespace/name` of a Plan. */
export type PlanKey = string

/**
 * A time in the format of `metav1.Time`. A kubelet can write any text here. An impossible time
 * makes the record unreadable, which blocks only that node; otherwise calculations with the time
 * would throw and stop the whole Plan.
 */
const time = z
  .string()
  .refine((text) => Date.parse(text) >= 0 && Date.parse(text) < Date.UTC(10_000), {
    error: 'must be a valid time',
  })

/** Go's longest duration is 292 years. */
const MAX_DELAY_SECONDS = 1e10

/**
 * An RKE2 node at the start of its upgrade, with the static pods that must run afterward, by
 * component. etcd and the API server are in `work.server`. Missing in records of older releases.
 */
const staticPods = z.looseObject({
  version: z.string(),
  bootID: z.string(),
  pods: z.record(
    z.string(),
    z.looseObject({ manifest: z.string(), startedAt: z.string(), followsKubelet: z.boolean() }),
  ),
})

export type StaticPodsBefore = Readonly<z.infer<typeof staticPods>>

/**
 * How the upgrade of a Plan with a stock image runs. `image` is only compared, never run, because a
 * kubelet can write the record.
 */
const supervision = z.discriminatedUnion('state', [
  z.looseObject({
    state: z.literal('Supervised'),
    at: time,
    image: z.string(),
    /** The checksum of the bundle that has run the checks. */
    bundle: z.string().optional(),
    compared: comparedBinarySchema.optional(),
    warning: z.string().max(512).optional(),
  }),
  z.looseObject({
    state: z.literal('Unsupervised'),
    at: time,
    reason: z.string().regex(/^[A-Za-z]{1,63}$/),
    message: z.string().max(512),
  }),
])

export type Supervision = Readonly<z.infer<typeof supervision>>

const workloadID = z.string().regex(WORKLOAD_ID)

const work = z.looseObject({
  plan: z.string(),
  planUID: z.string(),
  hash: z.string(),
  from: z.string(),
  target: z.string(),
  attempt: z.number().int().min(1),
  retry: z.string(),
  /** The node's own drover.io/retry, if it has one. */
  nodeRetry: z.string().optional(),
  generation: z.number().int(),
  kubernetes: z.boolean(),
  disruptive: z.boolean(),
  /** For `drover restart`: the Job only restarts the service, and never reboots the machine. */
  restart: z.boolean().optional(),
  /**
   * Identifies the claim. Its Jobs, its cordon and its hook requests carry the same ID. Missing in
   * records of older releases.
   */
  claim: z
    .string()
    .regex(/^[\w-]{1,63}$/)
    .optional(),
  claimedAt: time,
  /**
   * When a controller last worked on a claim whose upgrade has not started. Written twice a day.
   */
  renewedAt: time.optional(),
  /** Since when an etcd member had waited only for the heartbeats of the others. */
  clearedAt: time.optional(),
  startedAt: time.optional(),
  jobUID: z.string().optional(),
  preparedAt: time.optional(),
  /** Missing until it is decided, and when the upgrade is not meant to be supervised. */
  supervision: supervision.optional(),
  /** The Plan's drain is skipped, because no other node could run the pods at claim time. */
  drainSkipped: z.boolean().optional(),
  /** The drain has waited in vain for replacements, and leaves the remaining pods running. */
  drainEnded: z
    .looseObject({
      /** Their replacements fail on upgraded nodes, but perhaps only because of the cordon. */
      suspects: z.array(workloadID),
    })
    .optional(),
  /** A rollback has claimed the node although it was not Ready. */
  wasNotReady: z.boolean().optional(),
  /**
   * When a protected drain began, in milliseconds by the API server's clock, and how many Ready pods
   * each of the node's workloads had.
   */
  moved: z
    .looseObject({
      at: z.number(),
      ready: z.record(workloadID, z.number().int().min(0)),
      /** The owners of the other pods, which are evicted without a wait. */
      unprotected: z.array(z.string()).optional(),
    })
    .optional(),
  /** When the node was drained and the policy began to wait for its volumes to be detached. */
  drainedAt: time.optional(),
  /** The policy requires an etcd snapshot, and the claim relies on the one that Drover will take. */
  snapshotDue: z.boolean().optional(),
  /** From the Jobs before the cordon, by reason. */
  warnings: z.record(z.string(), z.string().max(512)).optional(),
  /** For a server without etcd: when the Job ended that asked an etcd member for a snapshot. */
  memberBackupAt: time.optional(),
  /** Name of the etcd snapshot that the payload's `prepare` took. */
  snapshot: z.string().optional(),
  provenAt: time.optional(),
  /**
   * After the Plan was deleted: since when no pod of the Job has run, and how many pods it had
   * then.
   */
  idle: z.looseObject({ since: time, pods: z.number().int() }).optional(),
  adopted: z.boolean().optional(),
  deletions: z.number().int().optional(),
  /** Boot ID at the claim, where the policy requires a reboot. */
  bootID: z.string().optional(),
  /**
   * Set if the Plan announces a reboot: the boot ID before its Job, and for how many seconds after
   * the Job the node may still go down.
   */
  reboot: z
    .looseObject({ bootID: z.string(), seconds: z.number().min(0).max(MAX_DELAY_SECONDS) })
    .optional(),
  delaySeconds: z.number().min(0).max(MAX_DELAY_SECONDS).optional(),
  /**
   * A server at the start of its upgrade: its boot ID, its version, and the revisions of its static
   * pods.
   */
  server: z
    .looseObject({
      bootID: z.string(),
      version: z.string(),
      etcd: z.string().optional(),
      'kube-apiserver': z.string().optional(),
    })
    .optional(),
  staticPods: staticPods.optional(),
  /** Missing unless the pod network was probed before the upgrade. */
  probe: nodeProbeSchema.optional(),
  /** When the `before` hooks were acknowledged. */
  hookedAt: time.optional(),
  /** At claim time, the policy had NodeEnd gates or `after` hooks. */
  gated: z.boolean().optional(),
  /**
   * Written by the first release, whose Jobs could cordon the node with kubectl. While
   * `cordonedBefore` is false, a cordon that the record does not mention is the Job's.
   */
  kubectl: z.looseObject({ cordonedBefore: z.boolean() }).optional(),
})

/**
 * What a failed upgrade has left behind. `RolledBack`: the payload has verified that the previous
 * release runs again. `Changed`: anything may have happened.
 */
export type MachineState = 'Unchanged' | 'RolledBack' | 'Changed'

const outcome = z.looseObject({
  hash: z.string(),
  result: z.literal('Failed'),
  attempts: z.number().int().min(1),
  reason: z.string(),
  message: z.string(),
  /** The error of the pod or the payload, where `message` is about their Job. */
  cause: z.string().optional(),
  log: z.string().optional(),
  /** Name of the etcd snapshot that was taken before the upgrade. */
  snapshot: z.string().optional(),
  at: time,
  /**
   * Set if the node was lost before any container of the attempt was seen to start: the Job's UID,
   * and the kubelet's previous version.
   */
  lost: z.looseObject({ jobUID: z.string(), from: z.string() }).optional(),
  /** The kubelet's previous version, and the Plan's UID. Missing in records of older releases. */
  from: z.string().optional(),
  planUID: z.string().optional(),
  /** The Job succeeded, for a Plan that is verified by its Job's result. */
  jobSucceeded: z.boolean().optional(),
  /** Boot ID before the attempt, if the policy required a reboot. */
  bootID: z.string().optional(),
  staticPods: staticPods.optional(),
  /**
   * Evidence against the target that rules out the stock script: `Refused` by the payload's checks,
   * or `Failed` in a supervised upgrade.
   */
  supervision: z.string().optional(),
  /** As in `work`. Later attempts are measured against it. */
  probe: nodeProbeSchema.optional(),
  /** The `MachineState` after all attempts. Missing in records of older releases. */
  machine: z.string().optional(),
  /**
   * The releases that this and earlier attempts may have left on the machine, oldest first. Missing
   * in records of older releases.
   */
  releasesLeft: z.array(z.string()).optional(),
  target: z.string(),
  kubernetes: z.boolean(),
  disruptive: z.boolean(),
  restart: z.boolean().optional(),
  retrySeen: z.string(),
  nodeRetrySeen: z.string().optional(),
  generation: z.number().int(),
})

const blocked = z.looseObject({
  hash: z.string(),
  how: z.enum(['Release', 'Quarantine']),
  attempts: z.number().int().min(1),
  message: z.string(),
  at: time,
  /** Missing in records of older releases. */
  planUID: z.string().optional(),
  retrySeen: z.string(),
  nodeRetrySeen: z.string().optional(),
  generation: z.number().int(),
})

const cordon = z.looseObject({
  at: time,
  plan: z.string(),
  claim: z.string().optional(),
  adopted: z.string().optional(),
})

const record = z.looseObject({
  v: z.literal(1),
  nodeUID: z.string(),
  cordon: cordon.optional(),
  work: work.optional(),
  past: z.record(z.string(), outcome).optional(),
  blocked: z.record(z.string(), blocked).optional(),
  detached: z.array(workloadID).max(1000).optional(),
})

/**
 * An upgrade of a node, by one Plan at a time. After the claim these values apply, even if the Plan
 * has changed since.
 */
export type Work = Readonly<z.infer<typeof work>>

/** A failed upgrade. Successful ones are not recorded here, because the node's label shows them. */
export type FailureRecord = Readonly<z.infer<typeof outcome>>

export const machineStateOf = ({ machine }: FailureRecord): MachineState =>
  machine === 'Unchanged' || machine === 'RolledBack' ? machine : 'Changed'

export const isMachineIntact = (failure: FailureRecord): boolean =>
  machineStateOf(failure) !== 'Changed'

/** The releases that may be on the machine, whatever its kubelet reports. Oldest first. */
export function releasesLeftBy(failure: FailureRecord | undefined): readonly string[] {
  if (failure === undefined || isMachineIntact(failure)) return []
  return failure.releasesLeft ?? [failure.target]
}

/**
 * A drain that timed out. The node was released, either uncordoned (Release) or still cordoned
 * (Quarantine).
 */
export type DrainTimeoutRecord = Readonly<z.infer<typeof blocked>>

/**
 * Drover's cordon: when it was set, and for which Plan and claim. `adopted`: the field manager of
 * a cordon that Drover took over from a SUC Job.
 */
export type Cordon = Readonly<z.infer<typeof cordon>>

export interface NodeRecord {
  readonly v: 1
  /** UID of the node that the record is about. */
  readonly nodeUID: string
  readonly cordon?: Cordon | undefined
  readonly work?: Work | undefined
  readonly past?: Readonly<Record<PlanKey, FailureRecord>> | undefined
  readonly blocked?: Readonly<Record<PlanKey, DrainTimeoutRecord>> | undefined
  /** The Deployments that may have a pod which was detached for this node. It outlasts the work. */
  readonly detached?: readonly string[]
  /** Keys that a later version of Drover wrote are kept. */
  readonly [unknown: string]: unknown
}

export type ParsedRecord =
  | { readonly is: 'Ok'; readonly record: NodeRecord }
  | { readonly is: 'Failed'; readonly error: string }

/** Most changes of a Node leave its record as it is. */
const parseRecordText = cachedByText(256, (text) => parseStoredJson(text, record))

/**
 * Parses the annotation's text. Returns undefined for the record of an earlier node with the same
 * name.
 */
export function parseRecord(text: string | undefined, nodeUID: string): ParsedRecord | undefined {
  if (text === undefined) return undefined
  const parsed = parseRecordText(text)
  if (parsed.is === 'Failed') return parsed
  if (parsed.value.nodeUID !== nodeUID) return undefined
  return { is: 'Ok', record: parsed.value as NodeRecord }
}

/**
 * Returns the annotation's text, or null when the record is empty and the annotation can be
 * removed.
 */
export function formatRecord(value: NodeRecord): string | null {
  const { v, nodeUID, cordon, work: live, past: allPast, blocked: allBlocked, ...unknown } = value
  const past = unlessEmpty(allPast)
  const blocked = unlessEmpty(allBlocked)
  const nothing =
    cordon === undefined && live === undefined && past === undefined && blocked === undefined
  if (nothing && Object.keys(unknown).length === 0) return null
  return JSON.stringify({ v, nodeUID, cordon, work: live, past, blocked, ...unknown })
}

const unlessEmpty = <T extends object>(value: T | undefined): T | undefined =>
  value === undefined || Object.keys(value).length === 0 ? undefined : value
