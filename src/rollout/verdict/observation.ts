/** Damage shows only some time after the last node. */
import type { Plan } from '../../api/plan/plan.ts'
import { FAILING_WORKLOADS, WORKLOADS_FAILING_MS } from '../../api/policy/workloads.ts'
import { isChart } from '../health/ids.ts'
import { OBSERVE_MS } from '../health/read-add-ons.ts'
import { areApplicationsCrashing } from './damage.ts'

/** Longer than a component may stay Settling after the last node. */
const SETTLE_MS = 900_000

/** A chart stays Down while the Job of a rollback or a fixed release is repairing it. */
const CHART_REPAIR_MS = 300_000

/** A quick upgrade ends only seconds after its drain, when the moved pods have hardly run. */
const FIRST_RUN_MS = 60_000

/** How long a cluster that looks well is observed after the last node of an upgrade or a step. */
export function shortestObservationMs(plans: readonly Plan[]): number {
  const movesProtectedPods = plans.some(
    ({ spec, status }) => spec.drain !== undefined && status.workloads === 'Protect',
  )
  return movesProtectedPods ? FIRST_RUN_MS + OBSERVE_MS : OBSERVE_MS
}

export function observationMs(plans: readonly Plan[]): number {
  const reports = plans.flatMap(({ status }) => status.health ?? [])
  if (reports.length === 0) return 0
  const components = reports.flatMap((report) => report.components ?? [])
  const isChanging = components.some(
    ({ state, reason }) => state === 'Settling' || reason === 'Recovering',
  )
  if (isChanging) return SETTLE_MS
  if (areApplicationsCrashing(plans)) return WORKLOADS_FAILING_MS
  if (components.some(({ name, state }) => isChart(name) && state === 'Down'))
    return CHART_REPAIR_MS
  return shortestObservationMs(plans) + (plans.some(lacksSeveralWorkloads) ? OBSERVE_MS : 0)
}

/** It takes another read to find out whether they crash. */
const lacksSeveralWorkloads = ({ status }: Plan): boolean =>
  status.workloads === 'Protect' && (status.workloadsNotReturned?.length ?? 0) >= FAILING_WORKLOADS
