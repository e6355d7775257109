/**
 * Cluster: one server, SQLite.
 *
 * `drover rollback` undoes a release with a broken chart: the old version and chart run, and the
 * cluster is healthy. The channel's next release is then installed.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { findReleases } from './releases.ts'
import { undoBrokenChart } from './undo.ts'

const { oldestPatch, previousPatch, newest } = findReleases().k3s

test(
  'one command takes the only server back from a broken chart, and the channel then brings the fix',
  () =>
    withCluster({ release: oldestPatch, parts: ['sqlite'] }, (cluster) =>
      undoBrokenChart(cluster, { oldestPatch, previousPatch, newest }),
    ),
  SCENARIO_MS,
)
