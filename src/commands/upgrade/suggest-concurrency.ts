/** Says what upgrading more agents at once would save in a long rollout. */
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { isServer, type PlanView } from '../../rollout/public/state.ts'
import type { PlanChange } from '../../operate/planning/propose.ts'
import { isIncomplete, type Rehearsal, rehearsedEnd } from '../../inspect/rehearsal/rehearse.ts'
import type { Snapshot } from '../../inspect/rehearsal/snapshot.ts'
import { estimatedSpan } from './forecast.ts'

const LONG_MS = 3_600_000
const LEAST_SAVING_MS = 600_000

/** Empty if something else sets the pace, such as a budget or a soak. */
export function concurrencySuggestion(
  changes: readonly PlanChange[],
  snapshot: Snapshot,
  rehearsal: Rehearsal,
): LabeledRow[] {
  const { fromMs, end } = rehearsal
  if (end === undefined || end.atMs - fromMs <= LONG_MS || isIncomplete(rehearsal)) return []
  const [slowest] = changes.filter(canBeRaised).toSorted((a, b) => turnsOf(b) - turnsOf(a))
  if (slowest === undefined) return []

  const { name } = slowest.plan.metadata
  const concurrency = raisedConcurrency(slowest)
  const key = `${snapshot.state.settings.namespace}/${name}`
  const plans = snapshot.state.plans.map((view) =>
    view.key === key ? withConcurrency(view, concurrency) : view,
  )
  const endMs = rehearsedEnd({ ...snapshot, state: { ...snapshot.state, plans } }, rehearsal)
  if (endMs === undefined || end.atMs - endMs < LEAST_SAVING_MS) return []

  const setting =
    slowest.action === 'create'
      ? `--agent-concurrency ${concurrency}`
      : `spec.concurrency ${concurrency} in ${name}`
  return [['Faster', `${setting} saves ${estimatedSpan(end.atMs - endMs)}, capacity permitting`]]
}

const concurrencyOf = ({ plan }: PlanChange): number => plan.spec.concurrency ?? 0

const turnsOf = (change: PlanChange): number => change.nodes.length / concurrencyOf(change)

/** A tenth of the nodes, or twice as many as now. */
const raisedConcurrency = (change: PlanChange): number =>
  Math.max(Math.ceil(change.nodes.length / 10), 2 * concurrencyOf(change))

/** Two thirds of the Plan's nodes stay in service. */
const canBeRaised = (change: PlanChange): boolean =>
  concurrencyOf(change) > 0 &&
  !change.nodes.some(isServer) &&
  raisedConcurrency(change) <= change.nodes.length / 3

function withConcurrency(view: PlanView, concurrency: number): PlanView {
  if (view.plan === undefined) return view
  return { ...view, plan: { ...view.plan, spec: { ...view.plan.spec, concurrency } } }
}
