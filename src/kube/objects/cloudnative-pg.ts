/**
 * CloudNativePG guards each primary with a budget that allows nothing. When the primary's node is
 * cordoned, the operator promotes a replica on another node, which frees the pod. Source:
 * cloudnative-pg/cloudnative-pg, BuildPrimaryPodDisruptionBudget and setPrimaryOnSchedulableNode.
 */
import type { Pod } from './types.ts'

/** The CloudNativePG Cluster of which the pod is an instance, as `namespace/name`. */
export function databaseOf({ metadata }: Pod): string | undefined {
  const owner = metadata?.ownerReferences?.find(
    ({ apiVersion, kind }) => kind === 'Cluster' && apiVersion.startsWith('postgresql.cnpg.io/'),
  )
  return owner && `${metadata?.namespace}/${owner.name}`
}
