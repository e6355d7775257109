/** Volumes that stay on the node where their pod first ran. The claims are not stored. */
import type { PersistentVolume, Pod, StatefulSet, Volume } from '../../kube/objects/types.ts'
import { PERSISTENT_VOLUMES, type Stored } from '../kinds.ts'
import type { ControllerContext } from './context.ts'

export const LOCAL_STORAGE_CLASS = 'local-path'

export const claimVolumesOf = (set: StatefulSet, pod: string): readonly Volume[] =>
  (set.spec?.volumeClaimTemplates ?? []).map(({ metadata }) => {
    const name = metadata?.name ?? ''
    return { name, persistentVolumeClaim: { claimName: `${name}-${pod}` } }
  })

export async function provisionLocalVolumes(
  { client, nodes, volumes }: ControllerContext,
  set: StatefulSet,
  pod: Stored<Pod>,
): Promise<void> {
  const key = 'kubernetes.io/hostname'
  const hostname = nodes.get(pod.spec?.nodeName ?? '')?.metadata.labels?.[key]
  if (hostname === undefined) return
  const term = { matchExpressions: [{ key, operator: 'In', values: [hostname] }] }
  const namespace = pod.metadata.namespace ?? ''
  for (const { metadata, spec } of set.spec?.volumeClaimTemplates ?? []) {
    const name = `${metadata?.name ?? ''}-${pod.metadata.name}`
    if (spec?.storageClassName !== LOCAL_STORAGE_CLASS) continue
    if (volumes.count('claim', `${namespace}/${name}`) > 0) continue
    const answer = await client.create<PersistentVolume>(PERSISTENT_VOLUMES, {
      metadata: { name: `${namespace}-${name}` },
      spec: {
        storageClassName: LOCAL_STORAGE_CLASS,
        local: { path: `/var/lib/storage/${name}` },
        claimRef: { namespace, name },
        nodeAffinity: { required: { nodeSelectorTerms: [term] } },
      },
    })
    if (answer.is === 'Failed') throw new Error(`cannot provision ${name}: ${answer.message}`)
    volumes.learn(answer.object)
  }
}
