/** Finds the controller in a cluster. */
import { LABEL_CONTROLLER, LABEL_PLAN, LABEL_ROLE, POLICY_PATH_PREFIX } from '../../api/names.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { Pod } from '../../kube/objects/types.ts'

const DROVER_LABEL = 'app.kubernetes.io/name=drover'

/** Finds the controller under Rancher's chart too. The pods of Jobs have the same label. */
const CONTROLLER_LABEL = `${LABEL_CONTROLLER},!${LABEL_PLAN},!${LABEL_ROLE}`

/**
 * False if the cluster has neither the RolloutPolicy CRD, which SUC lacks, nor a pod of Drover.
 * True if that cannot be read.
 */
export async function isInstalled(client: Client, namespace: string): Promise<boolean> {
  const lacksCrd = await client.get(POLICY_PATH_PREFIX).then(() => false, isNotFound)
  return !lacksCrd || (await listControllerPods(client, namespace, DROVER_LABEL)).length > 0
}

/** Empty if the caller is not allowed to list pods. The Lease alone decides in that case. */
export async function listControllerPods(
  client: Client,
  namespace: string,
  labelSelector = CONTROLLER_LABEL,
): Promise<Pod[]> {
  const list = await client
    .list(`/api/v1/namespaces/${namespace}/pods`, { query: { labelSelector } })
    .catch(() => undefined)
  return ((list?.items ?? []) as readonly Pod[]).filter(
    ({ metadata }) => metadata?.deletionTimestamp === undefined,
  )
}
