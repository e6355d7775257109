/** Finds the name that a typo was meant to be. */

/**
 * Ignores case and width. Swapping two neighbors is one edit, like adding, removing or changing a
 * letter.
 */
export function nearestName(typo: string, names: readonly string[]): string | undefined {
  if (names.includes(typo)) return typo
  let best: { name: string; edits: number } | undefined
  for (const name of names) {
    const allowed = Math.min(3, Math.max(1, Math.floor(name.length / 3)))
    if (Math.abs(name.length - typo.length) > allowed) continue
    const edits = editDistance(typo.normalize('NFKC').toLowerCase(), name.toLowerCase())
    if (edits <= allowed && edits < (best?.edits ?? Number.POSITIVE_INFINITY))
      best = { name, edits }
  }
  return best?.name
}

function editDistance(a: string, b: string): number {
  let older: number[] = []
  let previous = Array.from({ length: b.length + 1 }, (_, index) => index)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]
      row[j] = Math.min(
        (previous[j] ?? 0) + 1,
        (row[j - 1] ?? 0) + 1,
        (previous[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1),
        isSwap ? (older[j - 2] ?? 0) + 1 : Number.POSITIVE_INFINITY,
      )
    }
    older = previous
    previous = row
  }
  return previous[b.length] ?? 0
}
