/** How long things take: as long as on the nodes of this cluster before, else as assumed here. */
import type { PlanKey } from '../api/record.ts'
import type { NodeView, PlanView, ClusterState } from '../rollout/reconcile/cluster-state.ts'
import type { Snapshot } from './snapshot.ts'

export interface Durations {
  readonly pullMs: number
  readonly prepareMs: number
  /** From the eviction of a pod until it has ended. */
  readonly stopMs: number
  /** From then on until it is Ready elsewhere. */
  readonly readyMs: number
  /** From the start of the apply Job until the node reports its new version. */
  upgradeMs(plan: PlanKey, node: Pick<NodeView, 'controlPlane' | 'etcd'>): number
}

/** In seconds: usual, at least, at most. */
type Range = readonly [usual: number, least: number, most: number]

/** Used where nothing has been measured. The guide names these values. */
export const ASSUMED = {
  pull: [20, 5, 60],
  prepare: [10, 5, 30],
  stop: [10, 2, 30],
  ready: [20, 5, 60],
  server: [180, 60, 480],
  agent: [60, 20, 180],
} as const satisfies Readonly<Record<string, Range>>

/** Fewer pods say too little. */
const FEW = 3

type Measurements = Pick<Snapshot, 'readyMs'> & { readonly world: Pick<ClusterState, 'plans'> }

export const isMeasured = (
  { world: { plans } }: Pick<Measurements, 'world'>,
  plan: PlanKey,
): boolean => rememberedBy(plans.filter(({ key }) => key === plan)).length > 0

/** Whether the Plan's Job rebooted the servers that it ran on before. */
export function reboots({ plan, ...view }: PlanView): boolean {
  return (
    plan !== undefined &&
    'state' in view &&
    view.state.ok &&
    view.state.memory?.upgrades?.reboots === true
  )
}

export type Pace = 'usual' | 'quick' | 'slow'

type Took = readonly [beforeStart: number, upgrade: number]

/** What the Plans remember of their last upgrades. */
function rememberedBy(plans: ClusterState['plans']): readonly Took[] {
  return plans.flatMap(({ plan, ...view }) => {
    const known =
      plan !== undefined && 'state' in view && view.state.ok
        ? view.state.memory?.upgrades
        : undefined
    return known === undefined ? [] : [...known.took, ...known.earlier]
  })
}

/**
 * `rounds`: how many upgrades follow each other. Of many, some are quicker and some slower, so
 * their sum varies less than each of them; how far the measured mean is off adds up.
 */
export function durationsFor(
  { world: { plans }, readyMs }: Measurements,
  pace: Pace,
  rounds: number,
): Durations {
  const pick = ([usual, least, most]: Range): number =>
    1000 * { usual, quick: least, slow: most }[pace]
  const sign = { usual: 0, quick: -1, slow: 1 }[pace]
  const beforeStart = (part: 'prepare' | 'drain', assumed: Range): number => {
    const sorted = plans
      .flatMap((view) => {
        const { prepare, drain } = view.plan?.spec ?? {}
        // What a Plan with both does before the start is not known in parts.
        const parts = prepare === undefined || drain === undefined ? 1 : 2
        return view.plan?.spec[part] === undefined
          ? []
          : rememberedBy([view]).map(([before]) => before / parts)
      })
      .toSorted((a, b) => a - b)
    // The rehearsal adds what some of them waited for PodDisruptionBudgets, so the quick ones
    // count.
    return Math.max(
      1000,
      pick(sorted.length === 0 ? assumed : [at(sorted, 0.25), at(sorted, 0), at(sorted, 0.5)]),
    )
  }
  const means = new Map<PlanKey, number | undefined>()
  const meanOf = (plan: PlanKey): number | undefined => {
    const upgrades = rememberedBy(plans.filter(({ key }) => key === plan)).map(
      ([, upgrade]) => upgrade,
    )
    if (upgrades.length === 0) return undefined
    const mean = upgrades.reduce((sum, one) => sum + one, 0) / upgrades.length
    // One more that is half as long again, because few upgrades do not show how different they are.
    const squares = upgrades.reduce((sum, one) => sum + (one - mean) ** 2, (mean / 2) ** 2)
    const deviation = Math.sqrt(squares / upgrades.length)
    return Math.max(
      1,
      mean + sign * 2 * deviation * (1 / Math.sqrt(rounds) + 1 / Math.sqrt(upgrades.length)),
    )
  }
  const pulls = plans
    .flatMap(({ plan, ...view }) =>
      plan !== undefined && 'state' in view && view.state.ok
        ? (view.state.memory?.upgrades?.pullSeconds ?? [])
        : [],
    )
    .toSorted((a, b) => a - b)
  return {
    pullMs: pick(
      pulls.length === 0 ? ASSUMED.pull : [at(pulls, 0.5), at(pulls, 0) / 2, at(pulls, 1) * 2],
    ),
    prepareMs: beforeStart('prepare', ASSUMED.prepare),
    stopMs: beforeStart('drain', ASSUMED.stop),
    // Some have been away since and came back later, so the quick ones count.
    readyMs: pick(
      readyMs.length < FEW
        ? ASSUMED.ready
        : [at(readyMs, 0.25) / 1000, at(readyMs, 0) / 1000, at(readyMs, 0.5) / 1000],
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

/** The value at a share of a sorted list that is not empty. */
const at = (sorted: readonly number[], share: number): number =>
  sorted[Math.round(share * (sorted.length - 1))] ?? 0
