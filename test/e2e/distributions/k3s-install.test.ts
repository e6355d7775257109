/**
 * Cluster: one server, SQLite.
 *
 * `drover install` and `drover upgrade` run with a stand-in for the Node.js image. The standby
 * rolls back a release that exits, after its pod and code are deleted. A retry succeeds.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { installRollBackAndUpgrade } from './installed.ts'
import { findReleases } from './releases.ts'

const { previousPatch, newest } = findReleases().k3s

test(
  'two commands install Drover and upgrade K3s, and a broken release is rolled back',
  () =>
    withCluster(
      { release: previousPatch, parts: ['sqlite'], supervise: 'NotInstalled' },
      (cluster) => installRollBackAndUpgrade(cluster, previousPatch, newest),
    ),
  SCENARIO_MS,
)
