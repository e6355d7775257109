/**
 * The order in which nodes are upgraded, as in SUC v0.20: random across Plans, but fixed for one
 * run.
 */
import { hash } from 'node:crypto'

/**
 * Returns a node's sort key for a run: SHA-256, in hex, of node UID, Plan UID and hash. It differs
 * between runs, so no node is always first.
 */
export function orderKey(nodeUID: string, planUID: string, latestHash: string): string {
  return hash('sha256', nodeUID + planUID + latestHash, 'hex')
}

/** Sort keys of a run and the places that follow from them, by node UID. */
export type KnownOrder = Map<string, { readonly key: string; place: number }>

/**
 * Returns the nodes in the order of a run. `known` must be used for one Plan and hash only. With
 * it, another reconcile of 5,000 nodes neither hashes nor sorts, unless there is a new node.
 */
export function candidateOrder<Node extends { readonly uid: string }>(
  planUID: string,
  latestHash: string,
  nodes: readonly Node[],
  known: KnownOrder = new Map(),
): Node[] {
  if (nodes.length === 0) return []
  const before = known.size
  const entries = nodes.map(({ uid }) => {
    let entry = known.get(uid)
    if (entry === undefined)
      known.set(uid, (entry = { key: orderKey(uid, planUID, latestHash), place: 0 }))
    return entry
  })
  if (known.size > before)
    [...known.values()]
      .sort((a, b) => compareText(a.key, b.key))
      .forEach((entry, place) => (entry.place = place))
  const placed = Array<Node | undefined>(known.size)
  entries.forEach(({ place }, index) => (placed[place] = nodes[index]))
  return placed.filter((node) => node !== undefined)
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
