import type { Clock } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import { isObject, type JsonObject } from '../../base/json.ts'
import type { Log } from '../../base/log.ts'

/**
 * How long our own write is shown while the watch has not delivered it. This must be longer than a
 * silent watch can go unnoticed; otherwise the object would fall back to its state before the
 * write.
 */
const OVERLAY_MS = 600_000
/**
 * The same for a delete. Shorter, because a delete that did not happen after all must be noticed
 * soon: the name may be needed again.
 */
const DELETED_MS = 30_000
/**
 * The same for a write during which a list arrived. Shorter, because the
 * list may have a newer version, which the response must not hide for long.
 */
const RELISTED_OVERLAY_MS = 30_000
/**
 * How many versions delivered by the watch are remembered, so that a response that arrives after
 * them hides nothing.
 */
const RECENT_VERSIONS = 2_048

export type Subscriber<T> = (old: T | undefined, now: T | undefined, key: string) => void

export interface StoreOptions<T> {
  /**
   * Returns the part of an object that is kept; undefined when the object is not needed. Must copy
   * what it keeps, because the raw object is shared. An exception is logged and counted, and the
   * object is left out.
   */
  readonly project: (raw: JsonObject) => T | undefined
  /**
   * Returns true if no relevant field differs: the new value is kept, and no subscriber is called.
   */
  readonly same: (old: T, now: T) => boolean
  readonly clock: Clock
  readonly log: Log
}

/**
 * Read access: objects of one kind as last seen, with our own writes
 * applied. Keys are `namespace/name`, or `name` for cluster-scoped objects.
 */
export interface Cache<T> {
  get(key: string): T | undefined
  /** All values; the same array until something changes. */
  list(): readonly T[]
  readonly size: number
  /** True after the first full list. */
  readonly synced: boolean
  /**
   * Monotonic time of the last list, event or complete watch; undefined before the first. A
   * controller must not decide on a stale cache.
   */
  readonly freshness: number | undefined
  /**
   * Calls `subscriber` after each relevant change. Its exceptions are logged
   * and counted, never passed on. Returns a function that unsubscribes.
   */
  subscribe(subscriber: Subscriber<T>): () => void
  readonly counters: { readonly subscriberErrors: number; readonly projectErrors: number }
}

/** Write access, for the reflector and for code that writes objects. */
export interface Store<T> extends Cache<T> {
  /** Call this before a list request, and pass the result to `replaceAll`. */
  mark(): number
  /**
   * Projects one raw object of a list for `replaceAll`. Call it page by page, so that each page can
   * be released.
   */
  prepare(raw: JsonObject): Entry<T>
  /**
   * Replaces everything with a full list that was started after `mark` was taken. The list
   * contains our own writes that completed before then, so these need no overlay.
   */
  replaceAll(entries: Iterable<Entry<T>>, mark: number): void
  apply(event: {
    readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
    readonly object: JsonObject
  }): void
  /** Updates `freshness` without a change, after a watch that has shown that nothing is missing. */
  touch(): void
  /** Number of full lists so far. Read it before a write, and pass it to `wrote`. */
  readonly lists: number
  /**
   * Shows the API server's response to our own write at once. `listsBefore` is the value of `lists`
   * when the write was sent. The response is shown until the watch delivers exactly that
   * resourceVersion or the object's deletion, a list that was started later arrives, or 10 min pass
   * (30 s if a list arrived during the write). Until then, older events for the key stay hidden.
   */
  wrote(raw: JsonObject, listsBefore: number): void
  /**
   * Hides an object at once that we deleted and that is gone (not only
   * terminating). Ends when the watch or a later list confirms it, or after 30 s.
   */
  wroteDelete(key: string, uid: string): void
}

/** An object as the store keeps it. Versions are opaque: compare them for equality only. */
export interface Entry<T> {
  readonly key: string
  readonly uid: string
  readonly version: string
  /** Undefined when the object is not needed. */
  readonly value: T | undefined
}

interface Overlay<T> extends Entry<T> {
  readonly write: number
  readonly until: number
}

export function keyOf(raw: JsonObject): string {
  const { namespace, name } = metadataOf(raw)
  return textOf(namespace) === '' ? textOf(name) : `${textOf(namespace)}/${textOf(name)}`
}

function metadataOf(raw: JsonObject): JsonObject {
  return isObject(raw['metadata']) ? raw['metadata'] : {}
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')

const versionOf = (raw: JsonObject): string => textOf(metadataOf(raw)['resourceVersion'])

export function createStore<T>({ project, same, clock, log }: StoreOptions<T>): Store<T> {
  let base = new Map<string, Entry<T>>()
  const overlays = new Map<string, Overlay<T>>()
  const subscribers = new Set<Subscriber<T>>()
  const recent = new Set<string>()
  const counters = { subscriberErrors: 0, projectErrors: 0 }
  let listed: readonly T[] | undefined
  let writes = 0
  let synced = false
  let lists = 0
  let freshness: number | undefined

  const visible = (key: string): T | undefined => (overlays.get(key) ?? base.get(key))?.value

  function prepare(raw: JsonObject): Entry<T> {
    const key = keyOf(raw)
    let value: T | undefined
    try {
      value = project(raw)
    } catch (error) {
      counters.projectErrors += 1
      log.error('cannot decode object, leaving it out of the cache', {
        key,
        error: messageOf(error),
      })
    }
    return { key, uid: textOf(metadataOf(raw)['uid']), version: versionOf(raw), value }
  }

  /** Our own write arrives twice, as the response and from the watch, and is projected once. */
  function entryOfEvent(raw: JsonObject): Entry<T> {
    const own = overlays.get(keyOf(raw))
    return own !== undefined && own.version !== '' && own.version === versionOf(raw)
      ? own
      : prepare(raw)
  }

  /** Runs `change` and notifies subscribers of what it changed for `key`. */
  function changing(key: string, change: () => void): void {
    const old = visible(key)
    change()
    notify(key, old, visible(key))
  }

  function notify(key: string, old: T | undefined, now: T | undefined): void {
    if (old === now) return
    listed = undefined
    if (old !== undefined && now !== undefined && same(old, now)) return
    for (const subscriber of subscribers) {
      try {
        subscriber(old, now, key)
      } catch (error) {
        counters.subscriberErrors += 1
        log.error('internal error while handling a change to a cached object', {
          key,
          error: messageOf(error),
        })
      }
    }
  }

  function putBase(entry: Entry<T>): void {
    if (entry.value === undefined) base.delete(entry.key)
    else base.set(entry.key, entry)
  }

  function expire(): void {
    if (overlays.size === 0) return
    const now = clock.mono()
    for (const [key, overlay] of overlays) {
      if (now >= overlay.until) changing(key, () => overlays.delete(key))
    }
  }

  function addOverlay(entry: Entry<T>, lifetimeMs: number): void {
    writes += 1
    const overlay = { ...entry, write: writes, until: clock.mono() + lifetimeMs }
    changing(entry.key, () => overlays.set(entry.key, overlay))
  }

  function remember(version: string): void {
    recent.add(version)
    if (recent.size <= RECENT_VERSIONS) return
    for (const oldest of recent) {
      recent.delete(oldest)
      return
    }
  }

  return {
    get(key) {
      expire()
      return visible(key)
    },
    list() {
      expire()
      listed ??= collect(base, overlays)
      return listed
    },
    get size() {
      return this.list().length
    },
    get synced() {
      return synced
    },
    get freshness() {
      return freshness
    },
    counters,
    subscribe(subscriber) {
      subscribers.add(subscriber)
      return () => subscribers.delete(subscriber)
    },
    mark: () => writes,
    prepare,
    replaceAll(entries, mark) {
      expire()
      const before = base
      base = new Map()
      for (const entry of entries) putBase(entry)
      const hidden = new Map(overlays)
      for (const [key, overlay] of overlays) {
        if (overlay.write <= mark || base.get(key)?.version === overlay.version)
          overlays.delete(key)
      }
      freshness = clock.mono()
      lists += 1
      synced = true
      listed = undefined
      for (const key of new Set([...before.keys(), ...base.keys(), ...hidden.keys()])) {
        notify(key, (hidden.get(key) ?? before.get(key))?.value, visible(key))
      }
    },
    apply({ type, object }) {
      expire()
      freshness = clock.mono()
      const entry = entryOfEvent(object)
      if (entry.version !== '') remember(entry.version)
      changing(entry.key, () => {
        putBase(type === 'DELETED' ? { ...entry, value: undefined } : entry)
        const overlay = overlays.get(entry.key)
        if (overlay !== undefined && confirmsOverlay(overlay, type, entry))
          overlays.delete(entry.key)
      })
    },
    touch() {
      freshness = clock.mono()
      expire()
    },
    get lists() {
      return lists
    },
    wrote(raw, listsBefore) {
      const version = versionOf(raw)
      // The watch was faster than the response, or the write changed nothing: the stored object is
      // as new or newer.
      if (base.get(keyOf(raw))?.version === version || recent.has(version)) return
      addOverlay(prepare(raw), listsBefore === lists ? OVERLAY_MS : RELISTED_OVERLAY_MS)
    },
    wroteDelete(key, uid) {
      addOverlay({ key, uid, version: '', value: undefined }, DELETED_MS)
    },
  }
}

/** Returns true when the watch has caught up with our write. */
function confirmsOverlay<T>(overlay: Overlay<T>, type: string, entry: Entry<T>): boolean {
  const sameObject = overlay.uid === entry.uid
  if (type === 'DELETED') return sameObject
  // After our delete, any other object of that name is a later one. After our write, only that
  // exact version confirms it.
  return overlay.version === '' ? !sameObject : overlay.version === entry.version
}

function collect<T>(
  base: ReadonlyMap<string, Entry<T>>,
  overlays: ReadonlyMap<string, Entry<T>>,
): readonly T[] {
  const values: T[] = []
  for (const entry of base.values()) {
    const value = (overlays.get(entry.key) ?? entry).value
    if (value !== undefined) values.push(value)
  }
  for (const entry of overlays.values()) {
    if (!base.has(entry.key) && entry.value !== undefined) values.push(entry.value)
  }
  return values
}
