/** Objects with which RKE2 and K3s list their etcd snapshots. */

/** A snapshot created at this time. `status` replaces the default status. */
export const etcdSnapshot = (
  name: string,
  createdAt: string,
  status: object = { size: '9871392', readyToUse: true },
) => ({
  apiVersion: 'k3s.cattle.io/v1',
  kind: 'ETCDSnapshotFile',
  metadata: { name: `local-${name}` },
  spec: {
    snapshotName: name,
    nodeName: 'server-1',
    location: `file:///var/lib/rancher/rke2/server/db/snapshots/${name}`,
  },
  status: { creationTime: createdAt, ...status },
})
