/**
 * Cluster: one server with SQLite, one agent.
 *
 * After both nodes were upgraded, the steps that `drover rollback --restore` prints bring back the
 * cluster with its workload.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { restoreAsPrinted, startWorkload } from './restore.ts'

const { previousPatch, newest } = findReleases().k3s

test(
  'the printed steps restore a server with SQLite, and its agent',
  () =>
    withCluster(
      { release: previousPatch, parts: ['sqlite', 'agent'], supervise: 'Auto' },
      async (cluster) => {
        await startWorkload(cluster)
        await cluster.drover(...upgradeTo(newest), '--no-drain').exitsWith(0)

        await restoreAsPrinted(cluster, previousPatch, '--restore')
      },
    ),
  SCENARIO_MS,
)
