/** The recorded rollouts, as `drover history -o json` prints them. All keys are released names. */
import { ANNOTATION_HISTORY } from '../../api/names.ts'
import {
  type RecordedFailure,
  type ServerRecord,
  storedHistoryOf,
} from '../../api/state/history.ts'
import { notFound } from '../../base/errors.ts'
import { upToFive } from '../../base/text.ts'
import type { ClusterRollout, NodeView, PlanView, RolloutPart } from '../../rollout/public/state.ts'
import {
  involvesAny,
  recordedRollouts,
  summarizeRollout,
} from '../../inspect/view/current-rollout.ts'
import type { RolloutSummary } from '../../inspect/view/view.ts'

export interface RolloutList {
  /** Oldest first. */
  readonly rollouts: readonly ListedRollout[]
  /** What is missing, as sentences. */
  readonly notes: readonly string[]
}

export interface ListedRollout extends RolloutSummary {
  /** For a step through minor versions: the ID of the first step, and the final target. */
  readonly request: { readonly id: string; readonly target: string } | undefined
  readonly nodes: number
  /** A Plan no longer keeps its part of `servers`, `agents` and `failures`. */
  readonly detailsGone: true | undefined
  readonly servers: readonly ListedServer[]
  readonly agents: readonly {
    readonly plan: string
    readonly from: string
    readonly count: number
  }[]
  readonly failures: readonly ListedFailure[]
}

type ListedServer = Pick<
  ServerRecord,
  'name' | 'from' | 'state' | 'runs' | 'supervised' | 'backup' | 'startedAt' | 'doneAt'
>

type ListedFailure = Pick<
  RecordedFailure,
  'node' | 'at' | 'attempts' | 'reason' | 'message' | 'machine'
>

export interface HistorySources {
  readonly namespace: string
  readonly plans: readonly PlanView[]
  readonly nodes: readonly NodeView[]
}

/**
 * @param names empty for all Plans
 * @throws CommandError `NotFound` when a named Plan does not exist
 */
export function plansWithNames(
  { namespace, plans }: HistorySources,
  names: readonly string[],
): readonly PlanView[] {
  const unknown = names.find((name) => !plans.some((view) => view.name === name))
  if (unknown !== undefined) throw notFound('plan', unknown, namespace, plans)
  return plans.filter(({ name }) => names.length === 0 || names.includes(name))
}

export function listRollouts(sources: HistorySources, names: readonly string[] = []): RolloutList {
  const views = plansWithNames(sources, names)
  const rollouts = recordedRollouts(sources.plans, sources.nodes)
    .filter((rollout) => involvesAny(rollout, views))
    .map(listedRollout)
  const unreadable = views.flatMap((view) =>
    view.plan === undefined
      ? `Plan ${view.name} is left out because it cannot be read: ${view.error}`
      : [],
  )
  return { rollouts, notes: [...unreadable, ...notesOnRecords(views, rollouts)] }
}

export function listedRollout(rollout: ClusterRollout): ListedRollout {
  const { request, servers, parts } = rollout
  return {
    ...summarizeRollout(rollout),
    request: request && { id: request.id, target: request.target },
    nodes: parts.reduce((sum, { record }) => sum + record.nodes, 0),
    detailsGone: parts.some(({ record }) => record.details === undefined) || undefined,
    servers: servers.map(listedServer),
    agents: parts.flatMap(listedAgents),
    failures: parts.flatMap(({ record }) => record.details?.failures ?? []).map(listedFailure),
  }
}

/** Stored records may have more keys, which must not become part of the output by accident. */
function listedServer(server: ServerRecord): ListedServer {
  const { name, from, state, runs, supervised, backup, startedAt, doneAt } = server
  return { name, from, state, runs, supervised, backup, startedAt, doneAt }
}

function listedFailure(failure: RecordedFailure): ListedFailure {
  const { node, at, attempts, reason, message, machine } = failure
  return { node, at, attempts, reason, message, machine }
}

const listedAgents = ({ plan, record }: RolloutPart): ListedRollout['agents'] =>
  (record.details?.agents.from ?? []).map(({ version, count }) => ({
    plan: plan.metadata.name,
    from: version,
    count,
  }))

const GAPS = [
  [
    'reconstructed',
    "Reconstructed from an older release's data, so times, backups and failures may be missing",
  ],
  ['detailsGone', 'Details of nodes and failures are no longer kept'],
  ['moreFailed', 'More nodes failed than are listed'],
] as const

export function notesOnRecords(
  views: readonly PlanView[],
  rollouts: readonly ListedRollout[],
): string[] {
  const gaps = GAPS.flatMap(([gap, text]) => {
    const ids = rollouts.filter((rollout) => rollout[gap]).map(({ id }) => id)
    return ids.length === 0 ? [] : `${text}: ${upToFive(ids.toReversed())}.`
  })
  return [...views.flatMap(noteOnAnnotation), ...gaps]
}

function noteOnAnnotation({ name, plan }: PlanView): string[] {
  const stored = plan && storedHistoryOf(plan)
  if (stored === undefined || stored.is === 'Ok') return []
  return [
    `The annotation ${ANNOTATION_HISTORY} of Plan ${name} cannot be read (${stored.error}). Its rollouts are not recorded until you correct or remove it.`,
  ]
}
