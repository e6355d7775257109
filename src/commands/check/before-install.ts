/** Before an installation, a cluster is checked as `drover install` would leave it. */
import type { Settings } from '../../base/settings.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import { isInstalled } from '../shared/view/leader.ts'

/** SUC has a Lease of the same name, and the CRDs can be there without a controller. */
export async function awaitsInstall(
  client: Client,
  { namespace, name }: Settings,
): Promise<boolean> {
  const lacksLease = await client.get(leasePath(namespace, name)).then(() => false, isNotFound)
  return lacksLease || !(await isInstalled(client, namespace))
}
