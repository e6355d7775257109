/** Keeps the row of a server current while its restart interrupts the watches. */
import type { Clock } from '../../base/clock.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Client } from '../../kube/client/client.ts'
import type { Store } from '../../kube/client/store.ts'
import type { NodeView } from '../../rollout/public/state.ts'
import { restartingServer } from './unreachable.ts'

const POLL_MS = 1_000
const READ_OPTIONS = { retries: 0, timeoutMs: 3_000 } as const

/**
 * When RKE2 restarts on a server, a watch can lag for many seconds, although reads succeed.
 * Rejects when the signal aborts.
 */
export async function pollRestartingServer<Node extends NodeView>(
  client: Client,
  clock: Clock,
  nodes: Store<Node>,
  signal: AbortSignal,
): Promise<never> {
  for (;;) {
    await clock.sleep(POLL_MS, signal)
    const server = restartingServer(nodes.list())
    if (server === undefined) continue
    const path = `/api/v1/nodes/${encodeURIComponent(server.name)}`
    const { lists } = nodes
    // The view reports an outage once the Lease cannot be read.
    const node = await client.get<JsonObject>(path, READ_OPTIONS).catch(() => undefined)
    // Like the response to a write, it is shown until the watch has caught up.
    if (node !== undefined) nodes.wrote(node, lists)
  }
}
