/** Shares one list request between all nodes that are checked at about the same time. */
import type { Clock } from '../../base/clock.ts'
import type { Client } from '../../kube/client/client.ts'

const SHARED_MS = 1_000

export function createSharedList<T extends object>(
  client: Client,
  clock: Clock,
  path: string,
): () => Promise<readonly T[]> {
  let last: { readonly at: number; readonly list: Promise<readonly T[]> } | undefined
  return () => {
    const at = clock.mono()
    if (last !== undefined && at - last.at < SHARED_MS) return last.list
    const list = client.list<T>(path).then(({ items }) => items)
    last = { at, list }
    list.catch(() => (last = undefined))
    return list
  }
}
