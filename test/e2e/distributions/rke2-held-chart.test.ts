/**
 * Cluster: one server with the snapshot CRDs.
 *
 * A VolumeSnapshot survives an automatic rollback.
 */
import { expect, test } from '@jest/globals'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectRunning, journalOf } from './expectations.ts'
import { rejectSettingIn } from './faults.ts'
import { serverPlanWith } from './operator.ts'
import { untilNodesAre } from './plans.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'
import {
  createVolumeSnapshot,
  storedGroupSnapshotVersions,
  volumeSnapshotUid,
} from './volume-snapshot.ts'

const { previousPatch, newest } = findReleases().rke2

test(
  'a VolumeSnapshot survives an automatic rollback after the newer chart was applied',
  () =>
    withCluster(
      { release: previousPatch, parts: ['founder'], supervise: 'Auto' },
      async (cluster) => {
        const server = cluster.machine('server-1')
        const uid = await createVolumeSnapshot(cluster)
        const stable = { name: 'DROVER_PAYLOAD_STABLE', value: '60s' }
        const plan = await serverPlanWith(cluster, newest, stable)

        // In a larger cluster, Helm's Job would run on a node that is not cordoned.
        await cluster.apply({ ...plan, spec: { ...plan.spec, cordon: false, drain: undefined } })
        await until('the newer chart is installed', async () =>
          (await storedGroupSnapshotVersions(cluster)).includes('v1beta2'),
        )
        expect(journalOf(server).phase).toBe('restart')
        await rejectSettingIn(server, newest)
        await server.on('systemctl', 'kill', '--kill-who=main', server.unit)
        await untilNodesAre(cluster, 'failed', 1)

        expect(journalOf(server).tried).toMatchObject([{ reason: 'RolledBack' }])
        await until('the old release runs', () => expectRunning(cluster, server, previousPatch))
        expect(await volumeSnapshotUid(cluster)).toBe(uid)
        expect(await storedGroupSnapshotVersions(cluster)).toContain('v1beta2')
      },
    ),
  SCENARIO_MS,
)
