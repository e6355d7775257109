/** Caches for pure functions of objects that never change, such as those from a watch. */

/** Returns the map's value for the key, after setting it if there is none. */
export function getOrSet<K, V>(
  map: { get(key: K): V | undefined; has(key: K): boolean; set(key: K, value: V): unknown },
  key: K,
  compute: () => V,
): V {
  const found = map.get(key)
  if (found !== undefined || map.has(key)) return found as V
  const value = compute()
  map.set(key, value)
  return value
}

/**
 * Returns a function that calls `compute` once for each object. A result is dropped together with
 * its object.
 */
export function cachedByObject<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const known = new WeakMap<K, V>()
  return (key) => getOrSet(known, key, () => compute(key))
}

/** Texts may come from a kubelet, so longer ones must not fill the memory. */
const MAX_CACHED_LENGTH = 2048

/** Like `cachedByObject`, but drops all results when it has `limit` of them. */
export function cachedByText<V>(limit: number, compute: (text: string) => V): (text: string) => V {
  const known = new Map<string, V>()
  return (text) => {
    if (text.length > MAX_CACHED_LENGTH) return compute(text)
    if (known.size >= limit) known.clear()
    return getOrSet(known, text, () => compute(text))
  }
}

/** The items by their key, in the order of their first appearance. */
export function groupedBy<T, K>(items: readonly T[], key: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>()
  for (const item of items) getOrSet(groups, key(item), () => []).push(item)
  return groups
}
