/** Reads namespaces. */
import type { Namespace } from 'kubernetes-types/core/v1.d.ts'
import type { Client } from '../../kube/client/client.ts'

/** Uses a list, because getting a namespace by name would need another permission. */
export async function readNamespace(client: Client, name: string): Promise<Namespace | undefined> {
  const { items } = await client.list<Namespace>('/api/v1/namespaces', {
    query: { fieldSelector: `metadata.name=${name}` },
  })
  return items[0]
}
