import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { findReleases } from './releases.ts'
import { undoBrokenChart } from './undo.ts'

const { k3s } = findReleases()

test(
  'one command takes the only server back from a broken chart, and the channel then brings the fix',
  () =>
    withCluster({ release: k3s.oldestPatch, parts: ['sqlite'] }, (cluster) =>
      undoBrokenChart(cluster, k3s),
    ),
  SCENARIO_MS,
)
