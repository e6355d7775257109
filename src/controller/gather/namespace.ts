/** Reads namespaces. */
import type { Client } from '../../kube/client/client.ts'
import type { Namespace } from '../../kube/objects/types.ts'

/** Uses a list, because getting a namespace by name would need another permission. */
export async function readNamespace(client: Client, name: string): Promise<Namespace | undefined> {
  const { items } = await client.list<Namespace>('/api/v1/namespaces', {
    query: { fieldSelector: `metadata.name=${name}` },
  })
  return items[0]
}
