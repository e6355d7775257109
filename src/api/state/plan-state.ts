/**
 * The Plan's state. It is stored as JSON in one annotation of the Plan. As in the
 * node record, unknown keys are kept, and a value that cannot be parsed is never overwritten.
 */
import * as z from 'zod'
import { ANNOTATION_PLAN_STATE } from '../names.ts'
import { planProbeSchema } from '../pods/probe.ts'
import { WORKLOAD_ID } from '../policy/workloads.ts'
import { BEFORE_ROLLOUT_FIELDS } from './health-state.ts'
import { imageCheckSchema } from './image-list.ts'
import { parseStoredJson } from './stored-json.ts'

/**
 * Seconds from the claim to the start of the upgrade Job, and from then until the node became Ready
 * and stayed so.
 */
const upgradeSeconds = z.tuple([z.number().min(0), z.number().min(0)])

/** Milliseconds since the epoch. Even with the longest waits added, the year has four digits. */
const stamp = z.number().min(Date.UTC(1000, 0)).max(Date.UTC(9000, 0))

/**
 * A release that a channel has returned, with `-` for `+`. `at` is when this cluster first saw it,
 * and `withdrawnAt` when the channel went back to a lower version.
 */
const sighting = z.looseObject({
  version: z.string(),
  at: stamp,
  withdrawnAt: stamp.optional(),
})

/** What is known about one channel. Times are milliseconds since the epoch. */
const track = z.looseObject({
  /** The channel's current release. */
  answer: z.string().optional(),
  /** Another answer that is not confirmed yet, and since when the channel has given only that. */
  candidate: z.string().optional(),
  candidateSince: z.number().optional(),
  /** Oldest first. */
  seen: z.array(sighting).optional(),
})

const channel = track.extend({
  url: z.string(),
  /** The release that the Plan has taken. */
  version: z.string().optional(),
  /** The last release before that which it has started. It never goes back further. */
  floor: z.string().optional(),
  /** The policy's `release.minorsBehind` for these answers; missing for 0. */
  behind: z.number().optional(),
  /** What `release.stagger` tells clusters apart by. */
  clusterID: z.string().optional(),
  /** The channels of intermediate minor versions, such as `v1.34`. */
  minors: z.record(z.string(), track).optional(),
})

/**
 * What all Plans share about the cluster's health. Times are stamps, and components are named as in
 * `Deployment/coredns`.
 */
const healthRecord = z.object({
  /** Count the watches that have begun, and the changes since. Missing in older releases. */
  round: z.number().optional(),
  revision: z.number().optional(),
  /** `Starting` until the baseline is taken, `Active`, and `Qualified` when all soaks have passed. */
  phase: z.string().optional(),
  /** When the baseline was taken. */
  beganAt: stamp.optional(),
  /** The add-ons that are AlreadyDown, with the number of their missing pods. */
  baseline: z.record(z.string(), z.union([z.number(), z.literal('all')])).optional(),
  /** The baseline lacks the workloads outside kube-system, until they can be read. */
  partialBaseline: z.boolean().optional(),
  /** A server was upgraded before the baseline was taken, so the baseline may contain damage. */
  late: z.boolean().optional(),
  /** The nodes and static pods that are AlreadyDown. */
  offline: z.array(z.string()).optional(),
  /** A node that was silent before this time does not count, even if that list is full. */
  offlineAt: stamp.optional(),
  ...BEFORE_ROLLOUT_FIELDS,
  /** The components that are Down. */
  problems: z.array(z.string()).optional(),
  /** The workloads that last provided DNS, the CNI and the ingress. */
  providers: z.record(z.string(), z.string()).optional(),
  /** The charts whose Helm release has failed, with their Job's UID. A drain deletes the evidence. */
  failedCharts: z.record(z.string(), z.string()).optional(),
  /** The version of the servers whose charts have had time to appear, and since when. */
  charts: z.looseObject({ version: z.string(), at: stamp }).optional(),
})

export const HEALTH_RECORD_KEYS = healthRecord.keyof().options

/** A Plan's watch over the cluster's health, with its copy of the shared record. */
const health = z.looseObject({
  ...healthRecord.shape,
  /** The version that the rollout leads to, and what its first node ran. */
  target: z.string(),
  from: z.string().optional(),
  /** Roughly when a node was last in progress. */
  activeAt: stamp,
  /** As in `status.health`. */
  state: z.string(),
  since: stamp,
  message: z.string().optional(),
  /** Identifies the last time that it became degraded. */
  degradedAt: z.number().optional(),
  /** Counts those times for this target. */
  episodes: z.number().optional(),
  /** What does not stop the rollout: it predates the target, or drover.io/retry accepted it. */
  excused: z.array(z.string()).optional(),
  retrySeen: z.string(),
  /** The controller may not read all add-ons. */
  refused: z.boolean().optional(),
})

/** Nodes that fell back to the stock script for one reason, or that have the same warning. */
const supervisionNote = z.looseObject({
  reason: z.string(),
  /** That of the first node. */
  message: z.string(),
  nodes: z.array(z.string()),
})

/** A pod that a drain could not replace. It stalls the Plan while it is on a node that is due. */
const heldPod = z.looseObject({
  /** Its UID. */
  pod: z.string(),
  node: z.string(),
  wasDetached: z.boolean(),
  /** Its replacement was evidence against the release. */
  isFailing: z.boolean(),
  /** Empty for all but the first few, to save space. */
  message: z.string(),
})

export type HeldPod = Readonly<z.infer<typeof heldPod>>
export type SupervisionNote = Readonly<z.infer<typeof supervisionNote>>
export type HealthRecord = Readonly<z.infer<typeof healthRecord>>
export type HealthState = Readonly<z.infer<typeof health>>

/** A watch takes over the verdict of the one before, which says nothing about the new target. */
export const hasTargetDoneDamage = ({ episodes }: HealthState): boolean => episodes !== undefined

export type Sighting = Readonly<z.infer<typeof sighting>>
export type Track = Readonly<z.infer<typeof track>>
export type ChannelState = Readonly<z.infer<typeof channel>>

const planState = z.looseObject({
  v: z.literal(1),
  /**
   * Hostnames in `status.applying` before Drover's first claim. SUC claimed them, so Drover
   * finishes their upgrades instead of withdrawing them. A hostname is removed as soon as the node
   * record shows the adoption, or the node has been released.
   */
  adopt: z.array(z.string()).optional(),
  /**
   * The RolloutPolicy that applies to this hash. If it disappears, the Plan is blocked. If it had
   * `release`, the Plan also takes no other release from its channel then.
   */
  policy: z
    .looseObject({
      name: z.string(),
      uid: z.string(),
      hash: z.string(),
      release: z.boolean().optional(),
    })
    .optional(),
  /**
   * The nodes in each wave of the policy, for one hash. `doneAt` is when the last node of the wave
   * was first seen to be done.
   */
  waves: z
    .looseObject({
      hash: z.string(),
      of: z.array(
        z.looseObject({
          name: z.string(),
          members: z.array(z.string()),
          doneAt: z.string().optional(),
          /** When the gates at the end of the wave were met. They are not checked again. */
          gatedAt: z.string().optional(),
        }),
      ),
    })
    .optional(),
  /**
   * Nodes that were not Ready when the rollout of this hash began, and have not been since. They do
   * not count against budgets. The hash is empty after the rollout.
   */
  offline: z.looseObject({ hash: z.string(), nodes: z.array(z.string()) }).optional(),
  /**
   * The longest time from the claim of a node until it was back in service, for the last hash with
   * a known time.
   */
  durations: z.looseObject({ hash: z.string(), longestSeconds: z.number().min(0) }).optional(),
  /**
   * How long the first upgrades of the last hash took, and those of the one before. Only rehearsals
   * use it. `status.history` cannot replace it: its times include soaks, gates and hooks, and it
   * lacks pulls, reboots, second attempts, and the start of very short upgrades.
   */
  upgrades: z
    .looseObject({
      hash: z.string(),
      took: z.array(upgradeSeconds),
      earlier: z.array(upgradeSeconds),
      pullSeconds: z.number().min(0).optional(),
      reboots: z.boolean().optional(),
    })
    .optional(),
  /**
   * A gate with `onTimeout: Fail` that was not met in time. The hash is stopped until
   * drover.io/retry is set or the Plan changes.
   */
  gate: z
    .looseObject({
      hash: z.string(),
      name: z.string(),
      message: z.string(),
      at: z.string(),
      retrySeen: z.string(),
      generation: z.number().int(),
    })
    .optional(),
  /**
   * The names of the etcd members by node UID, during the rollout of one hash. A renamed member
   * indicates a restore, which stops the Plan until drover.io/retry differs from `retrySeen`.
   */
  etcd: z
    .looseObject({
      hash: z.string(),
      retrySeen: z.string(),
      members: z.record(z.string(), z.string()),
    })
    .optional(),
  /**
   * Keys of the notifications for one hash that were delivered to the policy's webhooks or
   * abandoned. `stall` is the reason for the current stall.
   */
  told: z
    .looseObject({
      hash: z.string(),
      keys: z.array(z.string()),
      stalls: z.number(),
      /** The rollout began as a rollback. */
      rollback: z.boolean().optional(),
      stall: z.string().optional(),
    })
    .optional(),
  /**
   * The intermediate version on the way to a version that is more than one minor away, with `-` for
   * `+`. `insteadOf` is the channel's revision, if that has no image.
   */
  step: z.looseObject({ version: z.string(), insteadOf: z.string().optional() }).optional(),
  /** For one hash of a restart: the nodes that have begun it or failed, until they are done. */
  restart: z.looseObject({ hash: z.string(), unverified: z.array(z.string()) }).optional(),
  /** Revisions that Drover chose, and whose upgrade image a server has not found. Oldest first. */
  withoutImage: z.array(z.string()).optional(),
  /** The releases of the Plan's channel. */
  channel: channel.optional(),
  /** Since when each request to the channel has failed. */
  silentSince: stamp.optional(),
  /** The first value of `silentSince`, which identifies the silence even if the clock is set. */
  silenceID: z.number().optional(),
  /** An open drover.io/start, when it was first seen, and whether the windows apply again. */
  start: z.looseObject({ value: z.string(), at: stamp, lapsed: z.boolean() }).optional(),
  /** The value of drover.io/start whose rollout is over. */
  served: z.string().optional(),
  /** The last value of drover.io/rollback, when it was first seen, and its `RollbackPhase`. */
  rollback: z.looseObject({ value: z.string(), at: stamp, phase: z.string() }).optional(),
  /**
   * The soak of a hash whose rollout is complete. `healthySince` is missing while the cluster is
   * unhealthy.
   */
  soak: z
    .looseObject({
      hash: z.string(),
      version: z.string(),
      healthySince: stamp.optional(),
      qualifiedAt: stamp.optional(),
      /** Roughly when a controller last watched. */
      checkedAt: stamp.optional(),
      /** The nodes that were off before. Only older releases write it; see `health.offline`. */
      offline: z.array(z.string()).optional(),
      /** It has long run its time but cannot end, so newer releases no longer wait for it. */
      overdue: z.boolean().optional(),
    })
    .optional(),
  health: health.optional(),
  /**
   * The workloads that have not returned in time, with the number of Ready pods that each had, and
   * those that drover.io/retry has accepted since.
   */
  workloads: z
    .looseObject({
      hash: z.string(),
      retrySeen: z.string(),
      stalled: z.record(z.string().regex(WORKLOAD_ID), z.number()),
      held: z.record(z.string(), heldPod).optional(),
      accepted: z.array(z.string()),
    })
    .optional(),
  /** The workloads that may have a detached pod, with its name if it stays after its drain. */
  detached: z
    .record(z.string().regex(WORKLOAD_ID), z.looseObject({ pod: z.string().optional() }))
    .optional(),
  probe: planProbeSchema.optional(),
  images: imageCheckSchema.optional(),
  /**
   * The workloads that lack pods since a drain: how many were Ready before, and the node that was
   * drained or on which they fail. Unlike `workloads`, they outlast the hash.
   */
  shortfalls: z
    .record(
      z.string().regex(WORKLOAD_ID),
      z.looseObject({
        ready: z.number(),
        node: z.string(),
        /** Its pods crash on nodes with this version, and on no others. */
        crashesOn: z.string().optional(),
      }),
    )
    .optional(),
  /** The source of the condition Supervised, for one hash. */
  supervision: z.looseObject({ hash: z.string(), notes: z.array(supervisionNote) }).optional(),
  /** The source of `status.qualified`, oldest first. */
  qualified: z
    .array(
      z.looseObject({
        version: z.string(),
        from: z.string().optional(),
        healthySince: stamp,
        qualifiedAt: stamp,
        revoked: z.string().optional(),
      }),
    )
    .optional(),
  /** The versions that a channel has withdrawn, for a Plan with a soak. They outlast `channel`. */
  withdrawn: z.array(z.string()).optional(),
  /** `release.block` of a policy with a soak, for `drover channel`, which reads only Plans. */
  blocked: z.array(z.string()).optional(),
  /** Keys of the last announcements that were recorded as events and delivered or abandoned. */
  announced: z.array(z.string()).optional(),
})

export type PlanState = Readonly<z.infer<typeof planState>>

export type ParsedPlanState =
  | { readonly is: 'Ok'; readonly value: PlanState | undefined }
  | { readonly is: 'Failed'; readonly error: string }

/** Parses the annotation's text. Without the annotation, `value` is undefined. */
export function parsePlanState(text: string | undefined): ParsedPlanState {
  if (text === undefined) return { is: 'Ok', value: undefined }
  const parsed = parseStoredJson(text, planState)
  if (parsed.is === 'Failed') return parsed
  return { is: 'Ok', value: parsed.value }
}

/**
 * The limit on the keys and values of all annotations of an object (`TotalAnnotationSizeLimitB` in
 * k8s.io/apimachinery).
 */
export const MAX_ANNOTATION_BYTES = 256 * 1024

/**
 * Reserved for everything except the node names in `waves` and `offline`, including annotations
 * that are added during a rollout.
 */
const RESERVED_BYTES = 16 * 1024

/**
 * How many bytes the node names in `waves` and `offline` may take together, given the Plan's
 * annotations.
 */
export function bytesAvailableForNames(annotations: Readonly<Record<string, string>>): number {
  const others = Object.entries(annotations).filter(([key]) => key !== ANNOTATION_PLAN_STATE)
  return Math.max(
    0,
    MAX_ANNOTATION_BYTES - RESERVED_BYTES - Buffer.byteLength(others.flat().join('')),
  )
}

/** Node names are ASCII. Each is stored with two quotes and a comma. */
export const bytesOfNames = (names: readonly string[]): number =>
  names.reduce((sum, name) => sum + name.length + 3, 0)

/**
 * Drops the offline nodes that do not fit next to the waves. Those nodes then count against
 * budgets, which errs on the safe side.
 */
export function fitPlanState(
  value: PlanState,
  annotations: Readonly<Record<string, string>>,
): PlanState {
  const { offline, waves } = value
  if (offline === undefined) return value
  let room =
    bytesAvailableForNames(annotations) -
    bytesOfNames(waves?.of.flatMap(({ members }) => members) ?? [])
  return {
    ...value,
    offline: {
      ...offline,
      nodes: offline.nodes.filter((name) => (room -= bytesOfNames([name])) >= 0),
    },
  }
}

/** A state, or a part of one, as it would be read again: without the members that are undefined. */
export const asStored = (value: unknown): unknown => JSON.parse(JSON.stringify(value ?? null))

export function formatPlanState(value: PlanState): string {
  return JSON.stringify(value)
}
