import { getOrSet } from '../../base/cached.ts'
import { fieldValue } from './selectors.ts'
import { deepFreeze } from './json.ts'
import type { ApiObject, StoreChange } from './types.ts'

/** All objects of one resource (such as `jobs.batch`), in all versions and namespaces. */
export interface Table {
  readonly objects: ReadonlyMap<string, ApiObject>
  /** Keys in list order. */
  keys(): readonly string[]
  /** The same for one namespace, and for the pods of one node, as the watch cache indexes them. */
  keysIn(namespace: string): readonly string[]
  keysOn(node: string): readonly string[]
  /** The retained changes of this resource, oldest first. */
  readonly log: readonly StoreChange[]
  /**
   * The oldest revision that a watch can start from: for a custom resource, when it was defined; 0
   * for built-in resources.
   */
  readonly since: number
}

export interface ServerStore {
  readonly revision: number
  /** Changes up to and including this revision are discarded. */
  readonly compacted: number
  table(resource: string): Table
  /** Marks a resource as served from the current revision on. Watches cannot start before it. */
  begin(resource: string): void
  get(resource: string, namespace: string | undefined, name: string): ApiObject | undefined
  /** Stores the object under a new revision, which becomes its resourceVersion. */
  put(resource: string, object: ApiObject): ApiObject
  /**
   * Removes the object. Returns its last state, with the revision of the deletion as
   * resourceVersion.
   */
  remove(resource: string, object: ApiObject): ApiObject
  subscribe(listener: (resource: string, change: StoreChange) => void): void
  /** The objects as they were at `revision`; undefined when that revision is compacted. */
  snapshot(resource: string, revision: number): ReadonlyMap<string, ApiObject> | undefined
  compact(): void
}

/**
 * The namespace comes first, so that lists of all namespaces have the same order as on a real
 * server.
 */
function keyOf(namespace: string | undefined, name: string): string {
  return namespace === undefined ? name : `${namespace}/${name}`
}

/** Returns where the key is, or belongs. */
function positionOf(key: string, sorted: readonly string[]): number {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if ((sorted[middle] ?? '') < key) low = middle + 1
    else high = middle
  }
  return low
}

interface MutableTable extends Table {
  readonly objects: Map<string, ApiObject>
  sorted: readonly string[] | undefined
  readonly byNode: Map<string, Set<string>>
  log: StoreChange[]
  since: number
}

function indexByNode({ byNode }: MutableTable, { before, after, type }: StoreChange): void {
  const key = keyOf(after.metadata.namespace, after.metadata.name)
  const keysBeside = (pod: ApiObject): Set<string> =>
    getOrSet(byNode, fieldValue(pod, 'spec.nodeName'), () => new Set())
  if (before !== undefined) keysBeside(before).delete(key)
  if (type !== 'DELETED') keysBeside(after).add(key)
}

/** Creates a store that retains at least the last `window` changes. */
export function createServerStore(options: { window: number; freeze: boolean }): ServerStore {
  const tables = new Map<string, MutableTable>()
  const listeners: ((resource: string, change: StoreChange) => void)[] = []
  let revision = 1000
  let compacted = 0
  let remembered = 0

  function table(resource: string): MutableTable {
    const known = tables.get(resource)
    if (known !== undefined) return known
    const fresh: MutableTable = {
      objects: new Map(),
      sorted: undefined,
      byNode: new Map(),
      log: [],
      since: 0,
      keys: () => {
        fresh.sorted ??= [...fresh.objects.keys()].sort()
        return fresh.sorted
      },
      keysIn(namespace) {
        const keys = fresh.keys()
        const first = positionOf(keyOf(namespace, ''), keys)
        return keys.slice(first, positionOf(keyOf(namespace, '\uffff'), keys))
      },
      keysOn: (node) => [...(fresh.byNode.get(node) ?? [])].sort(),
    }
    tables.set(resource, fresh)
    return fresh
  }

  function commit(resource: string, change: StoreChange): void {
    if (options.freeze) deepFreeze(change.after)
    table(resource).log.push(change)
    if (resource === 'pods') indexByNode(table(resource), change)
    remembered++
    // Discard half of the changes at once, so that the average cost per change stays constant.
    if (remembered > 2 * options.window) forget(revision - options.window)
    for (const listener of listeners) listener(resource, change)
  }

  function forget(upTo: number): void {
    compacted = upTo
    remembered = 0
    for (const each of tables.values()) {
      each.log = each.log.filter((change) => change.rv > upTo)
      remembered += each.log.length
    }
  }

  const withRevision = (object: ApiObject): ApiObject => ({
    ...object,
    metadata: { ...object.metadata, resourceVersion: String(revision) },
  })

  return {
    get revision() {
      return revision
    },
    get compacted() {
      return compacted
    },
    table,
    begin: (resource) => void (table(resource).since = revision),
    get: (resource, namespace, name) => tables.get(resource)?.objects.get(keyOf(namespace, name)),
    put(resource, object) {
      revision++
      const rows = table(resource)
      const key = keyOf(object.metadata.namespace, object.metadata.name)
      const before = rows.objects.get(key)
      const after = withRevision(object)
      if (before === undefined)
        rows.sorted = rows.sorted?.toSpliced(positionOf(key, rows.sorted), 0, key)
      rows.objects.set(key, after)
      commit(resource, {
        rv: revision,
        before,
        after,
        type: before === undefined ? 'ADDED' : 'MODIFIED',
      })
      return after
    },
    remove(resource, object) {
      revision++
      const rows = table(resource)
      const key = keyOf(object.metadata.namespace, object.metadata.name)
      const before = rows.objects.get(key)
      if (rows.objects.delete(key))
        rows.sorted = rows.sorted?.toSpliced(positionOf(key, rows.sorted), 1)
      const after = withRevision(object)
      commit(resource, { rv: revision, before, after, type: 'DELETED' })
      return after
    },
    subscribe: (listener) => void listeners.push(listener),
    snapshot(resource, at) {
      if (at < compacted) return undefined
      const rows = table(resource)
      const objects = new Map(rows.objects)
      for (let index = rows.log.length - 1; index >= 0; index--) {
        const change = rows.log[index]
        if (change === undefined || change.rv <= at) break
        const key = keyOf(change.after.metadata.namespace, change.after.metadata.name)
        if (change.before === undefined) objects.delete(key)
        else objects.set(key, change.before)
      }
      return objects
    },
    compact: () => forget(revision),
  }
}
