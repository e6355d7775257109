/** Caches for pure functions of objects that never change, such as those from a watch. */

/** Returns a function that calls `compute` once for each object. A result is dropped together with its object. */
export function cachedByObject<K extends object, V extends NonNullable<unknown>>(compute: (key: K) => V): (key: K) => V {
  const known = new WeakMap<K, V>()
  return (key) => {
    let value = known.get(key)
    if (value === undefined) known.set(key, (value = compute(key)))
    return value
  }
}
