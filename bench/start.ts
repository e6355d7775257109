/** Measures the CPU time of the bundled controller from its start to its first reconcile. */
import type { Figure } from './figure.ts'
import type { Shipped } from './shipped.ts'
import { watchedCluster } from './watched-cluster.ts'

export interface StartBench {
  readonly nodes: number
  /** Number of starts. The lowest CPU time counts, because a busy machine only adds to it. */
  readonly starts: number
}

export async function* measureStart(
  shipped: Shipped,
  { nodes, starts }: StartBench,
): AsyncGenerator<Figure> {
  const took: number[] = []
  while (took.length < starts) {
    // Each start gets a new cluster, because a Plan whose status is already correct would not be
    // written.
    const cluster = await watchedCluster(shipped, nodes)
    try {
      took.push((await cluster.start()).cpuMs)
    } finally {
      await cluster.stop()
    }
  }
  const name = `start to first reconcile, ${nodes} nodes`
  yield {
    name: `${name}, least of ${starts}`,
    measured: Math.min(...took),
    unit: ' ms CPU',
    timing: 'Time',
  }
  if (starts > 1)
    yield { name: `${name}, most of ${starts}`, measured: Math.max(...took), unit: ' ms CPU' }
}
