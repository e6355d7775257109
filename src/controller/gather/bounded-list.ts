/**
 * Reads a list that tenants can make arbitrarily long, in one response of limited size or not at
 * all.
 */
import type { Client, ReadOptions } from '../../kube/client/client.ts'

interface List<T> {
  readonly metadata?: { readonly continue?: string }
  readonly items?: readonly T[] | null
}

export interface BoundedListOptions extends ReadOptions {
  readonly maxItems: number
  readonly maxBytes: number
}

/**
 * Returns undefined when there are more than `maxItems` objects.
 * @throws ApiError or TransportError, with the code `TooLong` when they have more than `maxBytes`
 */
export async function readBoundedList<T>(
  client: Client,
  path: string,
  options: BoundedListOptions,
): Promise<readonly T[] | undefined> {
  const { maxItems, ...rest } = options
  const list = await client.get<List<T>>(path, {
    ...rest,
    query: { ...rest.query, limit: String(maxItems) },
  })
  return (list.metadata?.continue ?? '') === '' ? (list.items ?? []) : undefined
}
