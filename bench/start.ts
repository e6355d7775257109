/** Measures the CPU time of the bundled controller from its start to its first reconcile. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Figure } from './figure.ts'
import type { Shipped } from './shipped.ts'
import { watchedCluster } from './watched-cluster.ts'
import { limitNow, YARDSTICK_MS, yardstick } from './yardstick.ts'

export interface StartBench {
  readonly nodes: number
  /**
   * Number of starts. The lowest CPU time is compared with the limit, because a busy machine only
   * adds to it.
   */
  readonly starts: number
  /**
   * As long as the limit is exceeded, the controller is started again, up to this number of starts.
   * Default: `starts`.
   */
  readonly maxStarts?: number
  /**
   * In milliseconds, for a machine as fast as the one it was set on. Undefined = for information
   * only.
   */
  readonly limitMs?: number
}

export async function* measureStart(
  shipped: Shipped,
  { nodes, starts, maxStarts = starts, limitMs }: StartBench,
): AsyncGenerator<Figure> {
  const folder = mkdtempSync(join(tmpdir(), 'drover-yardstick-'))
  const took: number[] = []
  const yardsticks: number[] = []
  const limit = (): number =>
    limitMs === undefined ? Number.POSITIVE_INFINITY : limitNow(limitMs, Math.min(...yardsticks))
  try {
    const bare = limitMs === undefined ? undefined : yardstick(shipped, folder)
    const measureMachine = () => bare && yardsticks.push(bare.measure())
    while (took.length < starts || (took.length < maxStarts && Math.min(...took) > limit())) {
      // Each start gets a new cluster, because a Plan whose status is already correct would not be
      // written.
      const cluster = await watchedCluster(shipped, nodes)
      try {
        measureMachine()
        took.push((await cluster.start()).cpuMs)
        measureMachine()
      } finally {
        await cluster.stop()
      }
    }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
  const name = `start to first reconcile, ${nodes} nodes`
  if (limitMs !== undefined) {
    yield {
      name: `yardstick: a bare Node that reads 1000 nodes (${limitMs} ms is for one of ${YARDSTICK_MS})`,
      measured: Math.min(...yardsticks),
      unit: ' ms CPU',
    }
  }
  yield {
    name: `${name}, least of ${took.length}`,
    measured: Math.min(...took),
    unit: ' ms CPU',
    ...(limitMs === undefined ? {} : { limit: limit() }),
  }
  if (took.length > 1)
    yield { name: `${name}, most of ${took.length}`, measured: Math.max(...took), unit: ' ms CPU' }
}
