/**
 * Cluster: three servers, one agent.
 *
 * After a minor upgrade of the two joined servers, the printed restore leaves one cluster with its
 * workload, and the release is not installed again.
 */
import { expect, test } from '@jest/globals'
import { withCluster } from './cluster.ts'
import { upgradeTo } from './operator.ts'
import { untilNodesAre } from './plans.ts'
import { findReleases } from './releases.ts'
import { restoreAsPrinted, startWorkload } from './restore.ts'

const { previousMinor, newest } = findReleases().rke2
const LIMIT_MS = 20 * 60_000

test(
  'the printed steps restore three servers, of which the founder was not upgraded first',
  () =>
    withCluster(
      {
        release: previousMinor,
        parts: ['founder', 'server', 'server', 'agent'],
        supervise: 'Auto',
        limitMs: LIMIT_MS,
      },
      async (cluster) => {
        await startWorkload(cluster)
        // The founder has no script of Drover, and the other joining server has one.
        await cluster.drover('hold', 'server-1', '--yes').exitsWith(0)
        await cluster
          .drover(...upgradeTo(newest), '--no-wait', '--ignore-check-errors')
          .exitsWith(0)
        await untilNodesAre(cluster, 'done', 2)

        const text = await restoreAsPrinted(cluster, previousMinor)

        expect(text.replaceAll(/\s+/g, ' ')).toMatch(
          /It restores etcd snapshot drover-\S+, on server-[23]\./,
        )
      },
    ),
  LIMIT_MS,
)
