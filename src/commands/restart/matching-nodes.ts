/** Has the API server evaluate `--selector`, so that it means exactly what it does in kubectl. */
import { ApiError } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { Node } from '../../kube/objects/types.ts'
import { cannotRestart } from '../../operate/planning/error.ts'

/** @throws DroverError `CannotRestart` if the selector is invalid */
export async function matchingUIDs(client: Client, labelSelector: string): Promise<string[]> {
  try {
    const { items } = await client.list<Node>('/api/v1/nodes', { query: { labelSelector } })
    return items.flatMap(({ metadata }) => metadata?.uid ?? [])
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 400) throw error
    throw cannotRestart(
      `the API server rejects --selector: ${error.serverMessage}`,
      'Write it as for kubectl, such as node-role.kubernetes.io/control-plane=true',
    )
  }
}
