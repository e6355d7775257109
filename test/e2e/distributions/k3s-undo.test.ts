/**
 * Cluster: one server, SQLite.
 *
 * `drover rollback` undoes a release with a broken chart: the old version and chart run, and the
 * cluster is healthy. The channel's next release is then installed.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { startObserver } from './observer.ts'
import { findReleases } from './releases.ts'
import { offerBrokenChart, undoBrokenChart, untilFixIsInstalled } from './undo.ts'

const { oldestPatch, previousPatch, newest } = findReleases().k3s
const patches = { oldestPatch, previousPatch, newest }

test(
  'one command takes the only server back from a broken chart, and the channel then brings the fix',
  () =>
    withCluster({ release: oldestPatch, parts: ['sqlite'] }, async (cluster) => {
      const observer = startObserver(cluster)
      const channel = await offerBrokenChart(cluster, patches)
      await undoBrokenChart(cluster, channel, patches)
      channel.offer(newest)
      await untilFixIsInstalled(cluster, channel, patches)
      await observer.expectNoHarm()
    }),
  SCENARIO_MS,
)
