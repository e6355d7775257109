/**
 * Cluster: one server with the snapshot CRDs.
 *
 * `upgrade` and `rollback` refuse to lose a VolumeSnapshot, which survives each after the printed
 * remedy.
 */
import { setTimeout } from 'node:timers/promises'
import { expect, test } from '@jest/globals'
import { reasonsAgainst, reversibilityOf } from '../../../src/api/releases/reversibility.ts'
import { parseVersion } from '../../../src/api/releases/version.ts'
import { type RealCluster, untilNodesRun, withCluster } from './cluster.ts'
import { upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { note, until } from './until.ts'
import {
  createVolumeSnapshot,
  SNAPSHOT_CHART,
  storedGroupSnapshotVersions,
  volumeSnapshotUid,
} from './volume-snapshot.ts'

const { previousPatch: older, newest: newer } = findReleases().rke2
const step = { from: parseVersion(older.version)!, to: parseVersion(newer.version)! }

/** Only some releases do, such as v1.34.5 and v1.34.6. */
const changesChart = reasonsAgainst(reversibilityOf(step, { charts: [SNAPSHOT_CHART] })).some(
  ({ kind }) => kind === 'BundledCrd',
)
const scenario = changesChart ? test : test.skip

/** Two rollouts. */
const LIMIT_MS = 25 * 60_000

/** A Helm Job would have had its second and third attempt. */
const RETRIES_MS = 45_000

/** Expects a refusal, and pastes the commands that it prints into a shell on the server. */
async function followRefusal(cluster: RealCluster, args: readonly string[]): Promise<void> {
  const output = await cluster.drover(...args).exitsWith(3)
  expect(output).toMatch(/^ {2}Run: /m)
  expect(output).toContain('default/nightly')
  const server = cluster.machine('server-1')
  const environment = [
    `PATH=${server.dataDir}/bin:/usr/bin:/bin`,
    'KUBECONFIG=/etc/rancher/rke2/rke2.yaml',
  ]
  for (const [, command = ''] of output.matchAll(/^ {2}Run: (.+)$/gm)) {
    note(`${server.name}$ ${command}`)
    await server.on('env', ...environment, 'sh', '-c', command)
  }
}

const chartContent = (cluster: RealCluster): Promise<string> =>
  cluster.kubectl(
    'get',
    '--namespace=kube-system',
    `helmchart/${SNAPSHOT_CHART}`,
    '--output=jsonpath={.spec.chartContent}',
  )

scenario(
  'a VolumeSnapshot survives an upgrade and a rollback, each after the printed remedy',
  () =>
    withCluster(
      { release: older, parts: ['founder'], supervise: 'Auto', limitMs: LIMIT_MS },
      async (cluster) => {
        const uid = await createVolumeSnapshot(cluster)
        const olderChart = await chartContent(cluster)
        // As in a cluster that has run a release of late 2024.
        await cluster.kubectl(
          'patch',
          'crd/volumegroupsnapshots.groupsnapshot.storage.k8s.io',
          '--subresource=status',
          '--type=merge',
          '--patch={"status":{"storedVersions":["v1alpha1","v1beta1"]}}',
        )
        await until('the cluster has settled', () => cluster.drover('check').exitsWith(0))

        await followRefusal(cluster, upgradeTo(newer))
        await cluster.drover(...upgradeTo(newer)).exitsWith(0)

        await until('the newer chart is installed', async () =>
          (await storedGroupSnapshotVersions(cluster)).includes('v1beta2'),
        )
        expect(await volumeSnapshotUid(cluster)).toBe(uid)

        await followRefusal(cluster, ['rollback', '--yes'])
        expect(
          await cluster.kubectl('get', 'plans', '--all-namespaces', '--output=yaml'),
        ).not.toContain('drover.io/rollback')
        await cluster.drover('rollback', '--yes').exitsWith(0)

        await untilNodesRun(cluster, older)
        await until(
          'the server has applied its older HelmChart',
          async () => (await chartContent(cluster)) === olderChart,
        )
        await setTimeout(RETRIES_MS)
        expect(await volumeSnapshotUid(cluster)).toBe(uid)
        expect(await cluster.kubectl('get', 'jobs', '--namespace=kube-system')).not.toContain(
          SNAPSHOT_CHART,
        )
        await cluster.drover('status', '--exit-code').exitsWith(0)
      },
    ),
  LIMIT_MS,
)
