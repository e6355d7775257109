/** Finds the controller's namespace for a command that names none. */
import { ANNOTATION_PLAN_STATE, FIELD_MANAGER, plansPath } from '../api/names.ts'
import { isForbidden, isNotFound } from '../kube/client/api-error.ts'
import type { Client } from '../kube/client/client.ts'
import { leasePath } from '../kube/client/lease.ts'
import { listReduced } from '../kube/client/list-reduced.ts'
import type { Lease, ObjectMeta } from '../kube/objects/types.ts'

export const DEFAULT_NAMESPACE = 'system-upgrade'

/** Where Rancher's chart runs the controller. */
export const RANCHER_NAMESPACE = 'cattle-system'

/**
 * Returns Rancher's namespace if Drover runs there and the default one is unused. Rancher normally
 * runs SUC there, with the same Lease, so that Lease counts only if Drover renewed it last.
 * @param name the controller's name
 */
export async function findNamespace(client: Client, name: string): Promise<string> {
  const lease = (namespace: string) => ifVisible(client.get<Lease>(leasePath(namespace, name)))
  const plans = async (namespace: string): Promise<ObjectMeta[]> =>
    (await ifVisible(
      listReduced(client, plansPath(namespace), (raw: { metadata?: ObjectMeta }) => raw.metadata),
    )) ?? []
  if ((await lease(DEFAULT_NAMESPACE)) || (await plans(DEFAULT_NAMESPACE)).length > 0)
    return DEFAULT_NAMESPACE
  const managers = (await lease(RANCHER_NAMESPACE))?.metadata?.managedFields
  const isDrover =
    managers?.some(
      ({ manager, fieldsV1 }) =>
        manager === FIELD_MANAGER && JSON.stringify(fieldsV1).includes('"f:renewTime"'),
    ) ??
    (await plans(RANCHER_NAMESPACE)).some(
      (metadata) => metadata.annotations?.[ANNOTATION_PLAN_STATE],
    )
  return isDrover ? RANCHER_NAMESPACE : DEFAULT_NAMESPACE
}

const ifVisible = <T>(read: Promise<T>): Promise<T | undefined> =>
  read.catch((error: unknown) => {
    if (isForbidden(error) || isNotFound(error)) return undefined
    throw error
  })
