/** `npm run simulate -- --workloads`. */
import type { SeedSeries } from '../seed-series.ts'
import { playWorkloads } from './play.ts'
import { DISTURBANCES, workloadScenarioOf } from './scenario.ts'

export const WORKLOAD_SERIES: SeedSeries = {
  options: ['--workloads'],
  play: (seed, trace) => playWorkloads(workloadScenarioOf(seed), trace),
  required: [
    ...DISTURBANCES,
    'detach',
    'reattach',
    'eviction',
    'finished',
    'bad release',
    'hidden dependency',
  ],
}
