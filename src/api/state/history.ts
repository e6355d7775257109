/**
 * The records of a Plan's rollouts, stored as JSON in its annotation drover.io/history. Plans that
 * take part in one rollout use the same ID. As in the node record, unknown keys are kept, and a
 * value that cannot be parsed is never overwritten.
 */
import * as z from 'zod'
import { ANNOTATION_HISTORY } from '../names.ts'
import type { Plan } from '../plan/plan.ts'
import { type ReleaseCrds, releaseCrdsSchema } from '../releases/crd-inventory.ts'
import { MAX_ANNOTATION_BYTES } from './plan-state.ts'
import { parseStoredJson } from './stored-json.ts'

export const MAX_ROLLOUTS = 30
export const MAX_DETAILED_ROLLOUTS = 8
export const MAX_HISTORY_BYTES = 32 * 1024

const MAX_CRD_RELEASES = 3
const MAX_CRD_BYTES = 8 * 1024

/** Left free among the Plan's annotations, because a rollout cannot continue without its state. */
const SPARE_BYTES = 12 * 1024

const time = z.iso.datetime()
const count = z.number().int().min(0)
const machine = z.enum(['Unchanged', 'RolledBack', 'Changed'])

const server = z.looseObject({
  name: z.string(),
  /** The kubelet's version before the rollout. */
  from: z.string(),
  /** An earlier failure may have left another release than `from` on the machine. */
  wasChanged: z.boolean().optional(),
  /** It was not part of the Plan when the rollout began. */
  joined: z.boolean().optional(),
  /** After a failure, this is the `MachineState`. */
  state: z.enum(['Pending', 'InProgress', 'Done', ...machine.options]),
  /** The kubelet's version when `state` last changed. */
  runs: z.string(),
  /** These three describe the last attempt that began on an intact machine. */
  startedAt: time.optional(),
  supervised: z.boolean().optional(),
  backup: z.string().optional(),
  doneAt: time.optional(),
})

const agents = z.looseObject({
  /** When the rollout began, most frequent first. Rare versions share the entry `OTHER_VERSIONS`. */
  from: z.array(z.looseObject({ version: z.string(), count, examples: z.array(z.string()) })),
  /** Of the upgrades that have started. */
  supervised: z.enum(['NotStarted', 'All', 'Some', 'None', 'Unknown']),
})

export const OTHER_VERSIONS = 'other'

/** The last failure of a node. It stays when a retry succeeds. */
const failure = z.looseObject({
  node: z.string(),
  at: time,
  attempts: count,
  reason: z.string(),
  message: z.string(),
  machine,
})

const details = z.looseObject({ servers: z.array(server), agents, failures: z.array(failure) })

const record = z.looseObject({
  id: z.string(),
  /** `Restart`: by `drover restart`, or all nodes already ran the target. */
  kind: z.enum(['Upgrade', 'Rollback', 'Restart']),
  /** Whether the target is a release of RKE2 or K3s. It is then named with `+`. */
  kubernetes: z.boolean(),
  target: z.string(),
  /** The releases that it replaces: those of the servers, or else those of the agents. */
  from: z.array(z.string()),
  /** The Plan's last hash for this target. Empty if it is unknown. */
  hash: z.string(),
  /** `channel`, `drover upgrade`, `drover rollback`, or the field manager that made the request. */
  requestedBy: z.string().optional(),
  /** For a rollback: the bad release. */
  undoes: z.string().optional(),
  /** For each step through minor versions: the ID of the first step, and the final target. */
  request: z.looseObject({ id: z.string(), target: z.string() }).optional(),
  startedAt: time,
  /** A rollout that has failed or was aborted can continue until it is `closed`. */
  outcome: z.enum(['InProgress', 'Complete', 'Failed', 'Aborted', 'Superseded']),
  /** When it reached that outcome. */
  endedAt: time.optional(),
  /** The Plan has taken another target. */
  closed: z.boolean().optional(),
  /** The number of selected nodes at its start. */
  nodes: count,
  /** The number of entries in `details.failures`, and whether more nodes have failed. */
  failed: count,
  moreFailed: z.boolean().optional(),
  /** A release without records began it, so it is taken from `status.history` and has gaps. */
  reconstructed: z.boolean().optional(),
  /** Only the newest rollouts keep these. */
  details: details.optional(),
})

const history = z.looseObject({
  v: z.literal(1),
  planUID: z.string(),
  /** Oldest first. */
  rollouts: z.array(record),
  /** Oldest first. The rollouts that begin with the same release share an entry. */
  crds: z.array(releaseCrdsSchema).optional(),
})

export type ServerRecord = Readonly<z.infer<typeof server>>
export type AgentsRecord = Readonly<z.infer<typeof agents>>
export type RecordedFailure = Readonly<z.infer<typeof failure>>
export type RolloutDetails = Readonly<z.infer<typeof details>>
export type RolloutRecord = Readonly<z.infer<typeof record>>
export type PlanHistory = Readonly<z.infer<typeof history>>

export type ParsedHistory =
  | { readonly is: 'Ok'; readonly history: PlanHistory }
  | { readonly is: 'Failed'; readonly error: string }

/** By Plan UID. A Plan changes with every node, but its history seldom does. */
const parsed = new Map<string, { text: string | undefined; result: ParsedHistory }>()
const MAX_CACHED_PLANS = 256

export function storedHistoryOf({ metadata: { uid, annotations } }: Plan): ParsedHistory {
  const text = annotations[ANNOTATION_HISTORY]
  const known = parsed.get(uid)
  if (known !== undefined && known.text === text) return known.result
  if (parsed.size >= MAX_CACHED_PLANS) parsed.clear()
  const result = parseHistory(text, uid)
  parsed.set(uid, { text, result })
  return result
}

function parseHistory(text: string | undefined, planUID: string): ParsedHistory {
  const empty: ParsedHistory = { is: 'Ok', history: { v: 1, planUID, rollouts: [] } }
  if (text === undefined) return empty
  const stored = parseStoredJson(text, history)
  if (stored.is === 'Failed') return stored
  // A Plan that was copied from another cluster says nothing about this one.
  return stored.value.planUID === planUID ? { is: 'Ok', history: stored.value } : empty
}

export function withReleaseCrds(value: PlanHistory, added: ReleaseCrds): PlanHistory {
  for (let kept = MAX_CRD_RELEASES; kept > 0; kept--) {
    const crds = [...(value.crds ?? []), added].slice(-kept)
    if (Buffer.byteLength(JSON.stringify(crds)) <= MAX_CRD_BYTES) return { ...value, crds }
  }
  return value
}

/** To make it fit, older rollouts lose their details, and then their records. The newest is last. */
export function formatHistory(value: PlanHistory, { metadata }: Plan): string {
  const others = Object.entries(metadata.annotations).filter(([key]) => key !== ANNOTATION_HISTORY)
  const free = MAX_ANNOTATION_BYTES - SPARE_BYTES - Buffer.byteLength(others.flat().join(''))
  const fits = (text: string): boolean =>
    Buffer.byteLength(text) <= Math.min(MAX_HISTORY_BYTES, free)
  for (let detailed = MAX_DETAILED_ROLLOUTS; detailed > 1; detailed--) {
    const text = formatNewest(value, MAX_ROLLOUTS, detailed)
    if (fits(text)) return text
  }
  const withoutCrds = { ...value, crds: undefined }
  const reductions = [
    { rest: value, detailed: 1 },
    { rest: withoutCrds, detailed: 1 },
    { rest: withoutCrds, detailed: 0 },
  ]
  for (const { rest, detailed } of reductions) {
    for (let kept = MAX_ROLLOUTS; kept > 0; kept--) {
      const text = formatNewest(rest, kept, detailed)
      if (fits(text)) return text
    }
  }
  return formatNewest(withoutCrds, 1, 0)
}

function formatNewest(value: PlanHistory, kept: number, detailed: number): string {
  const rollouts = value.rollouts
    .slice(-kept)
    .map((entry, index, all) =>
      index < all.length - detailed ? { ...entry, details: undefined } : entry,
    )
  return JSON.stringify({ ...value, rollouts })
}
