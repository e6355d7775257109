/**
 * The stored list of components that do not stop a rollout. One that is missing would stop it, so
 * the list continues with short aliases where other lists are cut. The time of the retry would not
 * do: for most components, a new leader does not know since when they have been down.
 */
import { shortDigest, nodeNameOf, parseID } from './ids.ts'
import { MAX_LISTED } from './record.ts'

/** About 30 KB. */
const MAX_EXCUSED = 2_000

/** Such as `Node/#qL8R4Q`. It still shows whether the component is a chart, an add-on or neither. */
export function aliasOf(id: string): string {
  const kind = nodeNameOf(id) === undefined ? parseID(id).kind : 'Node'
  return `${kind}/#${shortDigest(id)}`
}

export function excusesFor(ids: readonly string[]): string[] | undefined {
  if (ids.length === 0) return undefined
  const unique = [...new Set(ids)]
  return [...unique.slice(0, MAX_LISTED), ...unique.slice(MAX_LISTED, MAX_EXCUSED).map(aliasOf)]
}

export function excusedIn(excuses: readonly string[] = []): (id: string) => boolean {
  const stored = new Set(excuses)
  return (id) => stored.size > 0 && (stored.has(id) || stored.has(aliasOf(id)))
}
