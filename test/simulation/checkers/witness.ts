/**
 * Counts the situations that checkers met, by name. A rule that was never exercised proves nothing.
 */
export interface Witness {
  readonly counts: ReadonlyMap<string, number>
  add(name: string): void
}

export function witnessing(): Witness {
  const counts = new Map<string, number>()
  return { counts, add: (name) => void counts.set(name, (counts.get(name) ?? 0) + 1) }
}
