/**
 * Cluster: one server with etcd, one agent.
 *
 * The Plans of examples/rancher/ are supervised in Drover's namespace. A release that exits at once
 * is rolled back. After the repair, a retry upgrades both nodes.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { REJECTED_VALUE, rejectSettingIn } from './faults.ts'
import { writeRancherPlans } from './plans.ts'
import { findReleases } from './releases.ts'
import { rollBackThenUpgrade } from './supervised.ts'

const { previousPatch, newest } = findReleases().k3s

test(
  "Rancher's Plans roll a release of K3s back that exits, and install a good one",
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder', 'agent'], supervise: 'Auto' },
      (cluster) =>
        rollBackThenUpgrade(cluster, {
          from: previousPatch,
          to: newest,
          writePlans: writeRancherPlans,
          breakRelease: (server) => rejectSettingIn(server, newest),
          cause: REJECTED_VALUE,
        }),
    ),
  SCENARIO_MS,
)
