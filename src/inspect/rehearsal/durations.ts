/** How long each step takes: as measured in this cluster, or else as assumed here. */
import { prepareOnlyWaits } from '../../api/plan/classify.ts'
import type { PlanKey } from '../../api/state/record.ts'
import type { ClusterState, NodeView, PlanView } from '../../rollout/public/state.ts'
import type { Snapshot } from './snapshot.ts'

export interface Durations {
  readonly pullMs: number
  readonly prepareMs: number
  /** From the eviction of a pod until it has ended. */
  readonly stopMs: number
  /** From then until its replacement is Ready on another node. */
  readonly readyMs: number
  /** From the end of the drain until the node and its static pods run the new version. */
  upgradeMs(plan: PlanKey, node: Pick<NodeView, 'controlPlane' | 'etcd'>): number
}

/** In seconds: usual, at least, at most. */
type Range = readonly [usual: number, least: number, most: number]

/** Used where nothing has been measured. docs/reference/status.md names the typical upgrade times. */
export const ASSUMED = {
  pull: [20, 5, 60],
  prepare: [10, 5, 30],
  stop: [10, 2, 30],
  ready: [20, 5, 60],
  server: [180, 60, 480],
  agent: [60, 20, 180],
} as const satisfies Readonly<Record<string, Range>>

/** Fewer pods than this are too small a sample. */
const MIN_SAMPLES = 3

export type Measurements = Pick<Snapshot, 'readyMs'> & {
  readonly state: Pick<ClusterState, 'plans'>
}

export const isMeasured = ({ state: { plans } }: Measurements, plan: PlanKey): boolean =>
  measurementsOf(plans.filter(({ key }) => key === plan)).length > 0

/** Whether the Plan's Job rebooted the servers that it ran on before. */
export function reboots({ plan, ...view }: PlanView): boolean {
  return (
    plan !== undefined &&
    'state' in view &&
    view.state.is === 'Ok' &&
    view.state.value?.upgrades?.reboots === true
  )
}

export type Pace = 'usual' | 'quick' | 'slow'

type Measurement = readonly [beforeStart: number, upgrade: number]

/** The durations of recent upgrades, from the Plans' state. */
function measurementsOf(plans: ClusterState['plans']): readonly Measurement[] {
  return plans.flatMap(({ plan, ...view }) => {
    const known =
      plan !== undefined && 'state' in view && view.state.is === 'Ok'
        ? view.state.value?.upgrades
        : undefined
    return known === undefined ? [] : [...known.took, ...known.earlier]
  })
}

/**
 * @param rounds how many upgrades run one after another. Their differences partly cancel out, so
 *   the total varies less than a single upgrade. The error of the measured mean does not cancel
 *   out.
 */
export function durationsFor(
  { state: { plans }, readyMs }: Measurements,
  pace: Pace,
  rounds: number,
): Durations {
  const pick = ([usual, least, most]: Range): number =>
    1000 * { usual, quick: least, slow: most }[pace]
  const sign = { usual: 0, quick: -1, slow: 1 }[pace]
  const beforeStart = (part: 'prepare' | 'drain', assumed: Range): number => {
    const sorted = plans
      .flatMap((view) => {
        const { plan } = view
        if (plan === undefined) return []
        const onlyWaits = prepareOnlyWaits(plan, plan.status.latestVersion ?? '')
        const has = {
          prepare: plan.spec.prepare !== undefined && !onlyWaits,
          drain: plan.spec.drain !== undefined,
        }
        // Prepare and drain are measured together, so a Plan with both splits the time evenly.
        const parts = has.prepare && has.drain ? 2 : 1
        return has[part] ? measurementsOf([view]).map(([before]) => before / parts) : []
      })
      .toSorted((a, b) => a - b)
    // The rehearsal adds the waits for PodDisruptionBudgets itself, so use the faster samples.
    return Math.max(
      1000,
      pick(
        sorted.length === 0
          ? assumed
          : [quantile(sorted, 0.25), quantile(sorted, 0), quantile(sorted, 0.5)],
      ),
    )
  }
  const means = new Map<PlanKey, number | undefined>()
  const meanOf = (plan: PlanKey): number | undefined => {
    const upgrades = measurementsOf(plans.filter(({ key }) => key === plan)).map(
      ([, upgrade]) => upgrade,
    )
    if (upgrades.length === 0) return undefined
    const mean = upgrades.reduce((sum, ms) => sum + ms, 0) / upgrades.length
    // Add a sample at 1.5 times the mean, because a few upgrades understate the variance.
    const squares = upgrades.reduce((sum, ms) => sum + (ms - mean) ** 2, (mean / 2) ** 2)
    const deviation = Math.sqrt(squares / upgrades.length)
    return Math.max(
      1,
      mean + sign * 2 * deviation * (1 / Math.sqrt(rounds) + 1 / Math.sqrt(upgrades.length)),
    )
  }
  const pulls = plans
    .flatMap(({ plan, ...view }) =>
      plan !== undefined && 'state' in view && view.state.is === 'Ok'
        ? (view.state.value?.upgrades?.pullSeconds ?? [])
        : [],
    )
    .toSorted((a, b) => a - b)
  return {
    pullMs: pick(
      pulls.length === 0
        ? ASSUMED.pull
        : [quantile(pulls, 0.5), quantile(pulls, 0) / 2, quantile(pulls, 1) * 2],
    ),
    prepareMs: beforeStart('prepare', ASSUMED.prepare),
    stopMs: beforeStart('drain', ASSUMED.stop),
    // Some pods became Ready again after a later restart, so use the faster samples.
    readyMs: pick(
      readyMs.length < MIN_SAMPLES
        ? ASSUMED.ready
        : [
            quantile(readyMs, 0.25) / 1000,
            quantile(readyMs, 0) / 1000,
            quantile(readyMs, 0.5) / 1000,
          ],
    ),
    upgradeMs(plan, node) {
      if (!means.has(plan)) means.set(plan, meanOf(plan))
      const mean = means.get(plan)
      return mean === undefined
        ? pick(node.controlPlane || node.etcd ? ASSUMED.server : ASSUMED.agent)
        : 1000 * mean
    },
  }
}

/** `sorted` must not be empty. */
const quantile = (sorted: readonly number[], share: number): number =>
  sorted[Math.round(share * (sorted.length - 1))] ?? 0
