/**
 * The rollout memory: what Drover remembers about a Plan. It is stored as JSON in one annotation of
 * the Plan, the only one that Drover writes there. As in the node record, unknown keys are kept,
 * and a text that cannot be read is never overwritten.
 */
import * as z from 'zod'
import { ANNOTATION_MEMORY } from './names.ts'

/**
 * Seconds from the claim to the start of the apply Job, and from there until the node began to stay
 * Ready.
 */
const took = z.tuple([z.number().min(0), z.number().min(0)])

const memory = z.looseObject({
  v: z.literal(1),
  /**
   * Hostnames in `status.applying` before Drover's first claim. SUC claimed them, so their upgrades
   * are finished, not withdrawn. Each is removed as soon as its node's record says so, or the node
   * has been given back.
   */
  adopt: z.array(z.string()).optional(),
  /** The RolloutPolicy that is in force for this hash. If it disappears, the Plan waits. */
  policy: z.looseObject({ name: z.string(), uid: z.string(), hash: z.string() }).optional(),
  /**
   * The nodes of each wave of the policy, for one hash. `doneAt` is when the last of them was seen
   * done.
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
   * Nodes that were not Ready when the rollout of this hash began, and have not been since. They
   * use up no budget. The hash is empty after the rollout.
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
      took: z.array(took),
      earlier: z.array(took),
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
   * The names of the etcd members by node UID, during the rollout of one hash. A member with
   * another name shows a restore, which stops the Plan until drover.io/retry differs from
   * `retrySeen`.
   */
  etcd: z
    .looseObject({
      hash: z.string(),
      retrySeen: z.string(),
      members: z.record(z.string(), z.string()),
    })
    .optional(),
  /**
   * Keys of the events of one hash that were sent to the policy's webhooks or given up. `stall` is
   * the reason of the current stall.
   */
  told: z
    .looseObject({
      hash: z.string(),
      keys: z.array(z.string()),
      stalls: z.number(),
      stall: z.string().optional(),
    })
    .optional(),
  /**
   * The intermediate version on the way to a version that is more than one minor away, with `-` for
   * `+`.
   */
  step: z.looseObject({ version: z.string() }).optional(),
  /**
   * Versions from the channel: the one in force, and a new one that is not confirmed yet. Times are
   * milliseconds since the epoch.
   */
  channel: z
    .looseObject({
      url: z.string(),
      version: z.string().optional(),
      candidate: z.string().optional(),
      candidateSince: z.number().optional(),
    })
    .optional(),
})

export type PlanState = Readonly<z.infer<typeof memory>>

export type ParsedPlanState =
  | { readonly ok: true; readonly memory: PlanState | undefined }
  | { readonly ok: false; readonly error: string }

/** Parses the annotation's text. Without the annotation, `memory` is undefined. */
export function parseMemory(text: string | undefined): ParsedPlanState {
  if (text === undefined) return { ok: true, memory: undefined }
  let raw: unknown
  try {
    raw = JSON.parse(text)
  } catch {
    return { ok: false, error: 'not JSON' }
  }
  const parsed = memory.safeParse(raw)
  if (!parsed.success)
    return { ok: false, error: z.prettifyError(parsed.error).replaceAll('\n', ' ') }
  return { ok: true, memory: parsed.data }
}

/**
 * For the keys and values of all annotations of an object (`TotalAnnotationSizeLimitB` in
 * k8s.io/apimachinery).
 */
const MAX_ANNOTATION_BYTES = 256 * 1024

/**
 * For the parts other than the names in `waves` and `offline`, and for annotations that are added
 * during a rollout.
 */
const RESERVED_BYTES = 16 * 1024

/**
 * How many bytes the node names in `waves` and `offline` may take together, given the Plan's
 * annotations.
 */
export function roomForNames(annotations: Readonly<Record<string, string>>): number {
  const others = Object.entries(annotations).filter(([key]) => key !== ANNOTATION_MEMORY)
  return Math.max(
    0,
    MAX_ANNOTATION_BYTES - RESERVED_BYTES - Buffer.byteLength(others.flat().join('')),
  )
}

/** Node names are ASCII. Each is stored with two quotes and a comma. */
export const bytesOfNames = (names: readonly string[]): number =>
  names.reduce((sum, name) => sum + name.length + 3, 0)

/**
 * Drops the offline nodes for which the waves leave no room. Those nodes count against budgets,
 * which is the safe side.
 */
export function fitPlanState(
  value: PlanState,
  annotations: Readonly<Record<string, string>>,
): PlanState {
  const { offline, waves } = value
  if (offline === undefined) return value
  let room =
    roomForNames(annotations) - bytesOfNames(waves?.of.flatMap(({ members }) => members) ?? [])
  return {
    ...value,
    offline: {
      ...offline,
      nodes: offline.nodes.filter((name) => (room -= bytesOfNames([name])) >= 0),
    },
  }
}

export function formatPlanState(value: PlanState): string {
  return JSON.stringify(value)
}
