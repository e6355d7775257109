/** Comparators that say an order as a list of criteria. */
export type Comparator<T> = (a: T, b: T) => number

/** The first criterion that tells two items apart decides. */
export const inOrder =
  <T>(...criteria: readonly Comparator<T>[]): Comparator<T> =>
  (a, b) => {
    for (const criterion of criteria) {
      const result = criterion(a, b)
      if (result !== 0) return result
    }
    return 0
  }

export const firstIf =
  <T>(holds: (item: T) => boolean): Comparator<T> =>
  (a, b) =>
    Number(holds(b)) - Number(holds(a))

export const lastIf =
  <T>(holds: (item: T) => boolean): Comparator<T> =>
  (a, b) =>
    Number(holds(a)) - Number(holds(b))

/** Texts are compared by their code units. `localeCompare` would load megabytes of locale data. */
export const ascending =
  <T>(keyOf: (item: T) => number | string): Comparator<T> =>
  (a, b) => {
    const first = keyOf(a)
    const second = keyOf(b)
    if (first === second) return 0
    return first < second ? -1 : 1
  }
