/** The parts of a rollout in which Drover observes the cluster, and no node is in progress. */
import { verdictOfPlans } from '../../rollout/public/state.ts'
import type { ReadPlan } from './node-rows.ts'
import type { ChartGap, NodeRow } from './view.ts'

/** Nothing records the cause of a past gap. A longer one may have been a pause or a window. */
const USUAL_CHART_WAIT_MS = { min: 5_000, max: 180_000 }

/** For complete Plans. `drover upgrade` waits as long before it gives its result. */
export function isCheckingHealth(views: readonly Pick<ReadPlan, 'plan'>[], now: number): boolean {
  const plans = views.map(({ plan }) => plan)
  const completions = plans
    .flatMap(({ status }) => status.conditions)
    .filter(({ type }) => type === 'Complete')
    .map(({ lastTransitionTime = '' }) => Date.parse(lastTransitionTime) || 0)
  // The reader's clock may be behind the controller's.
  return Math.abs(now - Math.max(...completions)) < verdictOfPlans(plans).finalAfterMs
}

export function findChartGap(
  servers: readonly NodeRow[],
  agents: readonly NodeRow[],
  plans: readonly ReadPlan[],
): ChartGap | undefined {
  if (servers.some(({ phase }) => phase !== 'Done')) return undefined
  const ends = servers.flatMap(({ steps }) => steps.at(-1)?.[1] ?? [])
  const from = ends.toSorted().at(-1)
  if (from === undefined) return undefined
  const [to] = agents.flatMap(({ steps }) => steps[0]?.[1] ?? []).toSorted()
  if (to === undefined) {
    const next = agents.find(({ reason }) => reason === 'ClusterSettling')
    return next && { node: next.name, from }
  }
  const gapMs = Date.parse(to) - Date.parse(from)
  if (gapMs < USUAL_CHART_WAIT_MS.min || gapMs > USUAL_CHART_WAIT_MS.max) return undefined
  const first = agents.find(({ steps }) => steps[0]?.[1] === to)
  const status = plans.find(({ name }) => name === first?.plan)?.plan.status
  return first && status?.workloads === 'Protect' ? { node: first.name, from, to } : undefined
}
