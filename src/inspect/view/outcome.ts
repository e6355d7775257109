/** The verdict behind a view, and what it means for exit codes. See docs/reference/cli.md. */
import type { Plan } from '../../api/plan/plan.ts'
import { groupedBy } from '../../base/cached.ts'
import {
  type VerdictCause,
  keyOfPlan,
  type PlanView,
  type Reconcile,
  reportedCauses,
  type Verdict,
  verdictOfPlans,
  type VerdictState,
} from '../../rollout/public/state.ts'
import { stopsOf } from './stops.ts'
import type { NodeRow, Situation, View } from './view.ts'

/** A symbol keeps the verdict out of the JSON output, whose keys are released names. */
export const VERDICT: unique symbol = Symbol('verdict')

export interface ViewWithVerdict extends View {
  readonly [VERDICT]: Verdict
}

/** The verdict on these Plans, with the stops and skipped nodes that their status may lack. */
export function observedVerdict(
  plans: readonly PlanView[],
  reconcile: Reconcile,
  rows: readonly NodeRow[] = [],
): Verdict {
  const skippedRows = groupedBy(
    rows.filter((row) => row.skipped === true),
    (row) => row.plan,
  )
  const causesOf = (plan: Plan): VerdictCause[] => {
    const stops = stopsOf(reconcile.rollouts.get(keyOfPlan(plan)), reconcile)
    const skipped = (skippedRows.get(plan.metadata.name) ?? []).map(
      ({ reason = '', message, endedBy }) => ({ reason, message, endedBy }),
    )
    const reported = reportedCauses(plan).filter((cause) => !stops.hasEnded(cause))
    return [...reported, ...stops.current, ...skipped]
  }
  return verdictOfPlans(
    plans.map(({ plan }) => plan),
    causesOf,
  )
}

type Outcome = 'complete' | 'unfinished' | 'trouble'

const OUTCOMES: Readonly<Record<VerdictState, Outcome>> = {
  Failed: 'trouble',
  Unreadable: 'trouble',
  Aborted: 'trouble',
  Stalled: 'trouble',
  NodeLost: 'unfinished',
  Held: 'unfinished',
  Unreported: 'unfinished',
  Paused: 'unfinished',
  NamespaceHeld: 'unfinished',
  AwaitingApproval: 'unfinished',
  Running: 'unfinished',
  Waiting: 'unfinished',
  Starting: 'unfinished',
  Degraded: 'trouble',
  Complete: 'complete',
  Abandoned: 'trouble',
}

/** Plans cannot report that the API server or the controller is gone, so the view adds that. */
export function outcomeOf({ say, [VERDICT]: verdict }: ViewWithVerdict): Outcome {
  const shows = (wanted: Situation): boolean => say.some(({ situation }) => situation === wanted)
  if (verdict.damage.length > 0) return 'trouble'
  if (shows('Unreachable')) return 'unfinished'
  const outcome = OUTCOMES[verdict.is]
  return outcome === 'unfinished' && shows('NoController') ? 'trouble' : outcome
}

export const hasTrouble = (view: ViewWithVerdict): boolean => outcomeOf(view) === 'trouble'
