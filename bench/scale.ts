/**
 * Measures how the CPU time of a reconcile, `drover status` and `drover explain node` grows with
 * ten times the nodes or the Plans.
 */
import { systemClock } from '../src/base/clock.ts'
import { viewOf } from '../src/inspect/view/build-view.ts'
import { createLeaderCache, updateLeaderCache } from '../src/controller/gather/leader-cache.ts'
import { createRolloutMetrics } from '../src/controller/rollout-metrics.ts'
import { noMetrics } from '../src/observability/metrics.ts'
import { decide } from '../src/rollout/decide.ts'
import type { ClusterState } from '../src/rollout/reconcile/cluster-state.ts'
import { explainNode } from '../test/support/cli/explain.ts'
import { commandsOn, type Run } from './command.ts'
import { type Figure, median } from './figure.ts'
import { manyPlans, type Size, worldOf } from './many-plans.ts'
import type { Shipped } from './shipped.ts'

/**
 * Each size is compared with those that have ten times its nodes or ten times its Plans. The
 * largest is last.
 */
const SIZES: readonly Size[] = [
  { nodes: 100, plans: 20 },
  { nodes: 1_000, plans: 20 },
  { nodes: 100, plans: 200 },
  { nodes: 1_000, plans: 200 },
]

const MAX_RATIO = 12

/** At every size, several Plans have yet to upgrade this node. */
const EXPLAINED = 'agent-99'

/**
 * The sizes take turns, so that a disturbance of the machine affects all of them. The first rounds
 * only warm up the compiler.
 */
const WARM_UP_ROUNDS = 5
/**
 * The geometric mean counts. The speed of a shared machine varies by half, so the lowest times of
 * two sizes cannot be compared.
 */
const ROUNDS = 30
/**
 * Work is repeated for this much CPU time, so that each sample includes its share of garbage
 * collection.
 */
const SAMPLE_MS = 100
const EXPLAIN_RUNS = 3

/**
 * Each prepares the work and returns it. Without the start of a process, which would hide the
 * growth.
 */
const WORK: Readonly<Record<string, (world: ClusterState) => () => unknown>> = {
  reconcile(world) {
    const leaderCache = createLeaderCache()
    const tally = createRolloutMetrics(noMetrics, systemClock)
    return () => {
      const decision = decide({ ...world, timers: leaderCache.since })
      updateLeaderCache(leaderCache, decision, world)
      tally(world, decision)
    }
  },
  'status, view only': (world) => () => viewOf({ ...world, now: world.now.wall }),
  'explain node, decision only': (world) => () => explainNode(EXPLAINED, world, decide(world)),
}

export async function* measureScale(shipped: Shipped): AsyncGenerator<Figure> {
  const wall = Date.now()
  const clusters = SIZES.map((size) => manyPlans(size, wall))
  const worlds = clusters.map((objects) => worldOf(objects, wall))
  for (const [name, prepare] of Object.entries(WORK)) {
    const works = worlds.map(prepare)
    const rounds = Array.from({ length: WARM_UP_ROUNDS + ROUNDS }, () => works.map(cpuOf)).slice(
      WARM_UP_ROUNDS,
    )
    yield* growth(
      name,
      SIZES.map((_, index) =>
        Math.exp(
          rounds.reduce((sum, round) => sum + Math.log(round[index] ?? Number.NaN), 0) / ROUNDS,
        ),
      ),
    )
  }
  const statuses: Run[] = []
  const explains: Run[][] = []
  for (const objects of clusters) {
    const commands = await commandsOn(shipped, objects)
    try {
      statuses.push(await commands.run(['status']))
      const runs: Run[] = []
      while (runs.length < EXPLAIN_RUNS)
        runs.push(await commands.run(['explain', 'node', EXPLAINED]))
      if (!runs.every(({ stdout }) => stdout.includes('WaitingForPlan')))
        throw new Error(`unexpected output: ${runs[0]?.stdout}`)
      explains.push(runs)
    } finally {
      commands.close()
    }
  }
  yield* growth(
    'drover status',
    statuses.map(({ cpuMs }) => cpuMs),
  )
  yield* growth(
    'drover explain node',
    explains.map((runs) => median(runs.map(({ cpuMs }) => cpuMs))),
  )
  const measured = Math.min(...(explains.at(-1) ?? []).map(({ wallMs }) => wallMs))
  yield {
    name: 'drover explain node, 1000 nodes and 200 Plans, from start to exit',
    measured,
    unit: ' ms',
    timing: 'Time',
  }
}

/** CPU time of one call, in milliseconds. */
function cpuOf(work: () => unknown): number {
  // The cluster before has replaced the cache of SUC's order. A controller has one cluster, and
  // fills that cache once for each hash.
  work()
  const began = process.cpuUsage()
  for (let calls = 1; ; calls++) {
    work()
    const { user, system } = process.cpuUsage(began)
    if (user + system >= SAMPLE_MS * 1000) return (user + system) / 1000 / calls
  }
}

/** The times, one for each of SIZES, and their ratios. */
export function growth(name: string, cpuMs: readonly number[]): Figure[] {
  const times = SIZES.map((size, index) => ({ ...size, ms: cpuMs[index] ?? Number.NaN }))
  const ratios = times.flatMap((from) =>
    times
      .filter((to) => to.nodes * to.plans === 10 * from.nodes * from.plans)
      .map((to) => ({
        name: `${name}, ${to.nodes > from.nodes ? `10 times the nodes with ${to.plans} Plans` : `10 times the Plans with ${to.nodes} nodes`}`,
        measured: to.ms / from.ms,
        unit: ' times the CPU',
        limit: MAX_RATIO,
        timing: 'Ratio' as const,
      })),
  )
  return [
    ...times.map(({ nodes, plans, ms }) => ({
      name: `${name}, ${nodes} nodes and ${plans} Plans`,
      measured: ms,
      unit: ' ms CPU',
    })),
    ...ratios,
  ]
}
