/** The start, end and duration that a report gives. */
import type { ClusterRollout } from '../../rollout/public/state.ts'
import {
  isAfterCompletion,
  recordOfPlan,
  type Rollouts,
} from '../../inspect/view/current-rollout.ts'

export interface Period {
  /** The first recorded claim of a node. */
  readonly start: string | undefined
  /** When the last recorded node finished. Only for a rollout that is over. */
  readonly end: string | undefined
  readonly seconds: number | undefined
  /** Some times are not recorded, so the real period may be longer. */
  readonly partial: true | undefined
}

interface Times {
  readonly start?: string | undefined
  readonly end?: string | undefined
  readonly partial?: boolean | undefined
}

export const secondsBetween = (
  start: string | undefined,
  end: string | undefined,
): number | undefined =>
  start === undefined || end === undefined || end < start
    ? undefined
    : (Date.parse(end) - Date.parse(start)) / 1000

export function periodSpanning(parts: readonly Times[], isOver: boolean): Period {
  const start = parts.flatMap((part) => part.start ?? []).toSorted()[0]
  const ends = isOver ? parts.flatMap((part) => part.end ?? []) : []
  const end = ends.toSorted().at(-1)
  const partial = parts.some((part) => part.partial === true) || undefined
  return { start, end, seconds: secondsBetween(start, end), partial }
}

/** A Plan's record begins with the first of all Plans, so its own times come from its nodes. */
export function timesOfPlan(
  name: string,
  nodes: readonly Times[],
  rollout: ClusterRollout | undefined,
): Times[] {
  const own = nodes.filter(({ start = '' }) => !isAfterCompletion(start, rollout))
  const { start } = periodSpanning(own, false)
  const failures = (rollout && recordOfPlan(rollout, name))?.details?.failures ?? []
  // A retry replaces the node's times, but the failure shows that the Plan began earlier.
  const earlier = failures.filter(({ at }) => start === undefined || at <= start)
  return [...own, ...earlier.map(({ at }) => ({ start: at, partial: true }))]
}

/** A record knows its period even if the times of nodes are gone. It needs all of its Plans. */
export function timesOfReport(
  plans: readonly (Period & { readonly name: string; readonly rollout: string | undefined })[],
  rollouts: Rollouts,
): Times[] {
  const names = new Set(plans.map(({ name }) => name))
  const whole = rollouts.filter(({ parts }) =>
    parts.every(({ plan, record }) => names.has(plan.metadata.name) && !record.reconstructed),
  )
  return [
    ...whole.map(({ startedAt, endedAt }) => ({ start: startedAt, end: endedAt })),
    ...plans.map(({ start, end, partial, rollout }) => ({
      start,
      end,
      partial: partial && !whole.some(({ id }) => id === rollout),
    })),
  ]
}
