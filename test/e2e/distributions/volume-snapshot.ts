/** RKE2's own chart with the snapshot CRDs, and one object that must outlive a rollback. */
import { parse, stringify } from 'yaml'
import type { RealCluster } from './cluster.ts'
import { until } from './until.ts'

export const SNAPSHOT_CHART = 'rke2-snapshot-controller-crd'

const CONFIG = '/etc/rancher/rke2/config.yaml'

/** Enables the chart, which restarts each server. Returns the UID of a new VolumeSnapshot. */
export async function createVolumeSnapshot(cluster: RealCluster): Promise<string> {
  for (const server of cluster.servers) {
    const config = parse(server.read(CONFIG)) as { disable: string[] }
    const disable = config.disable.filter((name) => name !== SNAPSHOT_CHART)
    server.write(CONFIG, stringify({ ...config, disable }))
    await server.on('systemctl', 'stop', server.unit)
    await server.startService()
  }
  await until('a VolumeSnapshot exists', () =>
    cluster.apply({
      apiVersion: 'snapshot.storage.k8s.io/v1',
      kind: 'VolumeSnapshot',
      metadata: { name: 'nightly', namespace: 'default' },
      spec: { source: { persistentVolumeClaimName: 'data' } },
    }),
  )
  return volumeSnapshotUid(cluster)
}

export const volumeSnapshotUid = (cluster: RealCluster): Promise<string> =>
  cluster.kubectl(
    'get',
    '--namespace=default',
    'volumesnapshot/nightly',
    '--output=jsonpath={.metadata.uid}',
  )

/** Includes `v1beta2` once the chart of v1.34.6 has been applied. */
export const storedGroupSnapshotVersions = (cluster: RealCluster): Promise<string> =>
  cluster.kubectl(
    'get',
    'crd/volumegroupsnapshots.groupsnapshot.storage.k8s.io',
    '--output=jsonpath={.status.storedVersions}',
  )
