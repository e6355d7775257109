/**
 * Cluster: three servers, one agent.
 *
 * `drover rollback` undoes a release with a broken chart: the old version and chart run, and the
 * cluster is healthy. The channel's next release is then installed.
 */
import { test } from '@jest/globals'
import { withCluster } from './cluster.ts'
import { findReleases } from './releases.ts'
import { undoBrokenChart } from './undo.ts'

const { oldestPatch, previousPatch, newest } = findReleases().rke2
/** Three rollouts. */
const LIMIT_MS = 45 * 60_000

test(
  'one command takes three servers back from a broken chart, and the channel then brings the fix',
  () =>
    withCluster(
      {
        release: oldestPatch,
        parts: ['founder', 'server', 'server', 'agent'],
        limitMs: LIMIT_MS,
      },
      (cluster) => undoBrokenChart(cluster, { oldestPatch, previousPatch, newest }),
    ),
  LIMIT_MS,
)
