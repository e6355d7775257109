/**
 * Cluster: one server.
 *
 * RKE2 has `profile: cis`. `drover install` and `drover upgrade` run with a stand-in for the
 * Node.js image. The standby rolls back a release that exits, after its pod and code are deleted. A
 * retry succeeds.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { installRollBackAndUpgrade } from './installed.ts'
import { findReleases } from './releases.ts'

const { previousPatch, newest } = findReleases().rke2

test(
  'two commands install Drover and upgrade RKE2 with the CIS profile, and a broken release is rolled back',
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder'], supervise: 'NotInstalled', profile: 'cis' },
      (cluster) => installRollBackAndUpgrade(cluster, previousPatch, newest),
    ),
  SCENARIO_MS,
)
