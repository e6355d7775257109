/** The snapshot chart as the newer release leaves it. The older one would delete its objects. */
import type { Cluster } from './harness.ts'

export const [OLDER, NEWER] = ['v1.34.5+rke2r1', 'v1.34.6+rke2r1']
export const CHART = 'rke2-snapshot-controller-crd'
export const HELM_CHART = `/apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts/${CHART}`
export const GROUP_SNAPSHOTS =
  '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/volumegroupsnapshots.groupsnapshot.storage.k8s.io'
export const UNMANAGED = {
  metadata: { annotations: { 'helmcharts.helm.cattle.io/unmanaged': 'true' } },
}

/** The last version is the storage version. */
export function definition(
  kind: string,
  group: string,
  versions: readonly string[],
  release: string,
) {
  const plural = `${kind.toLowerCase()}s`
  const schema = { openAPIV3Schema: { type: 'object' } }
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}`, annotations: { 'meta.helm.sh/release-name': release } },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: versions.map((name) => ({
        name,
        served: true,
        storage: name === versions.at(-1),
        schema,
      })),
    },
  }
}

export const store = (cluster: Cluster, storedVersions: readonly string[]) =>
  cluster.patch(`${GROUP_SNAPSHOTS}/status`, { status: { storedVersions } })

export async function addChart(
  cluster: Cluster,
  { versions = ['v1beta1', 'v1beta2'], release = CHART, hasObject = true } = {},
): Promise<void> {
  await cluster.apply(definition('HelmChart', 'helm.cattle.io', ['v1'], ''))
  await cluster.apply(definition('VolumeSnapshot', 'snapshot.storage.k8s.io', ['v1'], release))
  await cluster.apply(
    definition('VolumeGroupSnapshot', 'groupsnapshot.storage.k8s.io', versions, release),
  )
  await store(cluster, versions)
  await cluster.apply({
    apiVersion: 'helm.cattle.io/v1',
    kind: 'HelmChart',
    metadata: { name: CHART, namespace: 'kube-system' },
  })
  if (hasObject)
    await cluster.apply({
      apiVersion: 'snapshot.storage.k8s.io/v1',
      kind: 'VolumeSnapshot',
      metadata: { name: 'nightly', namespace: 'default' },
    })
}
