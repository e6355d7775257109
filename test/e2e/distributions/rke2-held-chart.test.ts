import { setTimeout } from 'node:timers/promises'
import { expect, test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectRunning, journalOf } from './expectations.ts'
import { rejectFlagIn } from './faults.ts'
import { applyImpatientPlan } from './impatient-plan.ts'
import { untilNodesAre } from './plans.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'
import {
  createVolumeSnapshot,
  storedGroupSnapshotVersions,
  volumeSnapshotUid,
} from './volume-snapshot.ts'

const { previousPatch, newest } = findReleases().rke2

/** A Helm Job would have had its second attempt. */
const RETRIES_MS = 45_000

test(
  'a VolumeSnapshot survives an automatic rollback after the newer chart was applied',
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder'], supervise: 'Auto' },
      async (cluster) => {
        const server = cluster.machine('server-1')
        const uid = await createVolumeSnapshot(cluster)
        // Helm's Job can do without this component, because the rules of the old one stay.
        await rejectFlagIn(server, newest, 'kube-proxy')

        await applyImpatientPlan(cluster, newest)
        await until('the service restarts', async () => journalOf(server).restartAt !== undefined)
        // In a larger cluster, Helm's Job would run on another node.
        await until('the server is uncordoned', () => cluster.kubectl('uncordon', server.name))
        await until('the newer chart is installed', async () =>
          (await storedGroupSnapshotVersions(cluster)).includes('v1beta2'),
        )
        await untilNodesAre(cluster, 'failed', 1)

        expect(journalOf(server).tried).toMatchObject([{ reason: 'RolledBack' }])
        await until('the old release runs', () => expectRunning(cluster, server, previousPatch))
        await setTimeout(RETRIES_MS)
        expect(await volumeSnapshotUid(cluster)).toBe(uid)
        expect(await storedGroupSnapshotVersions(cluster)).toContain('v1beta2')
      },
    ),
  SCENARIO_MS,
)
