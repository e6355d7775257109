/**
 * Cluster: one server, one agent.
 *
 * Plans as in the distribution's docs, with the upstream image and a channel, are supervised. The
 * backup exists at the cordon, and a release whose API server does not start is rolled back. After
 * the repair, a retry upgrades both nodes.
 */
import { test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { REJECTED_FLAG, rejectFlagIn } from './faults.ts'
import { writeDocumentedPlans } from './plans.ts'
import { findReleases } from './releases.ts'
import { rollBackThenUpgrade } from './supervised.ts'

const { previousPatch, newest } = findReleases().rke2

test(
  "the Plans of RKE2's docs roll a release back whose API server does not start, and install a good one",
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder', 'agent'], supervise: 'Auto' },
      (cluster) =>
        rollBackThenUpgrade(cluster, {
          from: previousPatch,
          to: newest,
          writePlans: writeDocumentedPlans,
          breakRelease: (server) => rejectFlagIn(server, newest, 'kube-apiserver'),
          cause: REJECTED_FLAG,
        }),
    ),
  SCENARIO_MS,
)
