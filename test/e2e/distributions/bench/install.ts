/** Times `drover install`, and compares the controller's memory from a bundle and from an image. */
import { setTimeout } from 'node:timers/promises'
import { exceeded, type Figure, line, median } from '../../../../bench/figure.ts'
import { type RealCluster, withCluster } from '../cluster.ts'
import { CONTROLLER_IMAGE, NODE_IMAGE } from '../prepared.ts'
import type { RealRelease } from '../releases.ts'

/** The garbage of the start has been collected by then. */
const SETTLE_MS = 40_000
const SAMPLES = 5
/** The name depends on the version of Node.js. */
const PROCESS_NAMES = 'node,MainThread,node-MainThread'

/** Returns the exit code. */
export function measureInstallation(release: RealRelease): Promise<number> {
  return withCluster(
    { release, parts: ['founder'], supervise: 'NotInstalled' },
    async (cluster) => {
      const { on, dataDir } = cluster.machine('server-1')
      await on(
        `${dataDir}/bin/crictl`,
        `--config=${dataDir}/agent/etc/crictl.yaml`,
        'pull',
        NODE_IMAGE,
      )
      const began = performance.now()
      await cluster.drover('install', '--yes', '--base-image', NODE_IMAGE).exitsWith(0)
      const seconds = (performance.now() - began) / 1000
      const bundle = await leaderMegabytes(cluster)
      await cluster.drover('install', '--yes', '--image', CONTROLLER_IMAGE).exitsWith(0)
      const image = await leaderMegabytes(cluster)
      const figures: readonly Figure[] = [
        { name: 'installation', measured: seconds, unit: ' s', limit: 30 },
        { name: 'memory with the bundle', measured: bundle, unit: ' MB' },
        { name: 'memory with the image', measured: image, unit: ' MB' },
        { name: 'memory, against the image', measured: bundle / image, unit: ' times', limit: 1.1 },
      ]
      for (const figure of figures) console.log(line(figure))
      return figures.some(exceeded) ? 1 : 0
    },
  )
}

/** The resident memory of the larger replica. */
async function leaderMegabytes(cluster: RealCluster): Promise<number> {
  await setTimeout(SETTLE_MS)
  const samples: number[] = []
  while (samples.length < SAMPLES) {
    const text = await cluster.machine('server-1').on('ps', '-C', PROCESS_NAMES, '-o', 'rss=')
    samples.push(Math.max(...text.trim().split(/\s+/).map(Number)) / 1024)
    await setTimeout(1000)
  }
  return median(samples)
}
