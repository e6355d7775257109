/** A cluster is identified by the UID of its namespace kube-system, as in SUC. */
import type { Client } from '../../kube/client/client.ts'
import { readNamespace } from './namespace.ts'
import { isRefusal, type Reader, type Sources } from './reader.ts'

/** Empty when the namespace may not be read. */
export async function readClusterID(client: Client): Promise<string> {
  try {
    return (await readNamespace(client, 'kube-system'))?.metadata?.uid ?? ''
  } catch (error) {
    if (isRefusal(error)) return ''
    throw error
  }
}

export const clusterIDReader = ({ client }: Sources): Reader<'clusterID'> => ({
  read: () => readClusterID(client),
})
