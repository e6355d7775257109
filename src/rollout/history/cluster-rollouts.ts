/** Joins the records of all Plans into the rollouts of the cluster. */
import type { Plan } from '../../api/plan/plan.ts'
import { runsExactly, type Version } from '../../api/releases/version.ts'
import type { RolloutRecord, ServerRecord } from '../../api/state/history.ts'
import { groupedBy } from '../../base/cached.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isCurrentServer } from './before.ts'
import { rolloutRecordsOf } from './unrecorded.ts'

export interface RolloutPart {
  readonly plan: Plan
  readonly record: RolloutRecord
}

export interface ClusterRollout
  extends Pick<
    RolloutRecord,
    'id' | 'kind' | 'kubernetes' | 'target' | 'undoes' | 'request' | 'requestedBy' | 'outcome'
  > {
  readonly from: readonly string[]
  readonly startedAt: string
  readonly endedAt: string | undefined
  /** Empty if the details are gone. */
  readonly servers: readonly ServerRecord[]
  /** In the order in which the Plans began. */
  readonly parts: readonly RolloutPart[]
}

/** If Plans differ, the first of these that one of them has is the outcome of the rollout. */
const OUTCOMES = ['Failed', 'Aborted', 'InProgress', 'Superseded'] as const

/** Oldest first. */
export function clusterRolloutsOf(
  plans: readonly Plan[],
  nodes: readonly NodeView[],
): ClusterRollout[] {
  const parts = plans
    .flatMap((plan) => partsOf(plan, nodes))
    .toSorted((a, b) => a.position - b.position)
  return [...groupedBy(parts, ({ record }) => record.id).values()].flatMap(joinParts)
}

/** Each Plan's own order holds even if a clock was set back. */
function partsOf(plan: Plan, nodes: readonly NodeView[]): (RolloutPart & { position: number })[] {
  let position = 0
  return rolloutRecordsOf(plan, nodes).map((record) => {
    position = Math.max(position + 1, Date.parse(record.startedAt))
    return { plan, record, position }
  })
}

function joinParts(parts: readonly RolloutPart[]): ClusterRollout[] {
  const records = parts.map(({ record }) => record)
  const [first] = records
  if (first === undefined) return []
  const changing = records.filter(({ from }) => from.length > 0)
  const ofServers = changing.filter(({ details }) => (details?.servers.length ?? 0) > 0)
  const { id, kind, kubernetes, target, undoes, request, requestedBy } = changing[0] ?? first
  const outcome =
    OUTCOMES.find((wanted) => records.some((record) => record.outcome === wanted)) ?? 'Complete'
  const ends = records.flatMap((record) => (record.outcome === outcome && record.endedAt) || [])
  return [
    {
      id,
      kind,
      kubernetes,
      target,
      undoes,
      request,
      requestedBy,
      outcome,
      from: [...new Set((ofServers.length > 0 ? ofServers : changing).flatMap(({ from }) => from))],
      startedAt: first.startedAt,
      endedAt: ends.toSorted().at(-1),
      servers: records.flatMap(({ details }) => details?.servers ?? []),
      parts,
    },
  ]
}

/**
 * A server runs the version, or a rollout has begun with it on a server. For a Plan without servers,
 * it is enough that all of its own agents began with it.
 */
export function hasClusterRun(
  { text }: Version,
  plan: Plan,
  plans: readonly Plan[],
  nodes: readonly NodeView[],
): boolean {
  const isIt = (version: string): boolean => runsExactly(version, text)
  if (nodes.some((node) => isCurrentServer(node) && isIt(node.kubeletVersion))) return true
  return clusterRolloutsOf(plans, nodes).some(({ servers, parts }) => {
    if (servers.some(({ from }) => isIt(from))) return true
    const own = parts.find((part) => part.plan === plan)?.record.details
    if (own === undefined || own.servers.length > 0) return false
    return own.agents.from.length > 0 && own.agents.from.every(({ version }) => isIt(version))
  })
}
