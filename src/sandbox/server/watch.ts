import type { Json } from '../../base/json.ts'
import type { TimerClock } from '../clock.ts'
import type { Call, Faults } from '../faults.ts'
import type { Selection } from './selectors.ts'
import { fieldValue } from './selectors.ts'
import type { ApiObject, StoreChange } from './types.ts'

/** Receives the events of a watch. `close` ends the stream normally, `fail` breaks it. */
export interface Sink {
  push(event: Json): void
  close(): void
  fail(message: string): void
}

export interface WatchSpec {
  readonly resource: string
  readonly namespace: string | undefined
  readonly selection: Selection
  /**
   * Converts an object to the representation that the client requested, such as metadata only or a
   * table row.
   */
  readonly present: (object: ApiObject) => Json
  readonly bookmark: (revision: number) => Json
  readonly bookmarks: boolean
  /** The revision that the watch starts after; 0 when it starts with the current state. */
  readonly since: number
  /** The watch is served by an API server that has lost its etcd. */
  readonly frozen: boolean
  readonly timeoutMs: number
  readonly call: Call
}

interface Watcher {
  readonly spec: WatchSpec
  readonly sink: Sink
  /**
   * Delayed events. They are delivered in this order: an event that is due waits for those before
   * it.
   */
  readonly queue: { due: number; event: Json }[]
  open: boolean
  silent: boolean
  /** The revision at which the watcher's API server lost its etcd. */
  frozenAt: number | undefined
  readonly cancels: Set<() => void>
  flushing: boolean
}

export interface WatchHub {
  /**
   * Opens a stream that sends `initial`, then every new change. Returns a function that closes it
   * for the client.
   */
  open(spec: WatchSpec, sink: Sink, initial: readonly Json[]): () => void
  /** Breaks every stream. */
  cutAll(message: string): void
  /**
   * The user's streams get no more changes. Their bookmarks continue, with the same revision, and
   * they end on time.
   */
  freeze(user: string): void
  cutFrozen(user: string): void
  readonly size: number
}

const LAST_BOOKMARK_MS = 2000

/** Delivers changes to watchers, with the latency and the faults of the fault plan. */
export function createWatchHub(options: {
  clock: TimerClock
  faults: Faults
  bookmarkMs: number
  revision: (resource: string) => number
}): WatchHub & {
  publish(resource: string, change: StoreChange): void
} {
  const { clock, faults } = options
  const indexes = new Map<string, WatcherIndex>()
  const everyone = new Set<Watcher>()

  function drop(watcher: Watcher): void {
    watcher.open = false
    everyone.delete(watcher)
    indexes.get(watcher.spec.resource)?.delete(watcher)
    for (const cancel of watcher.cancels) cancel()
    watcher.cancels.clear()
  }

  function cut(watcher: Watcher, message: string): void {
    drop(watcher)
    watcher.sink.fail(message)
  }

  function later(watcher: Watcher, atMs: number, act: () => void): void {
    const cancel = clock.at(atMs, () => {
      watcher.cancels.delete(cancel)
      if (watcher.open) act()
    })
    watcher.cancels.add(cancel)
  }

  function send(watcher: Watcher, event: Json): void {
    if (watcher.silent) return
    const late =
      faults.strike(['watchLag'], watcher.spec.call) === undefined ? 0 : faults.watchLag()
    const delay = faults.latency() + late
    if (delay === 0 && watcher.queue.length === 0) return watcher.sink.push(event)
    watcher.queue.push({ due: clock.mono() + delay, event })
    if (!watcher.flushing) flushAt(watcher)
  }

  function flushAt(watcher: Watcher): void {
    const head = watcher.queue[0]
    watcher.flushing = head !== undefined
    if (head === undefined) return
    later(watcher, head.due, () => {
      while (watcher.queue[0] !== undefined && watcher.queue[0].due <= clock.mono()) {
        const next = watcher.queue.shift()
        if (next !== undefined) watcher.sink.push(next.event)
      }
      flushAt(watcher)
    })
  }

  /**
   * Schedules the next bookmark. The last one comes shortly before the timeout, so that an idle
   * client resumes from a recent revision.
   */
  function scheduleBookmark(watcher: Watcher, endsAt: number): void {
    const last = endsAt - LAST_BOOKMARK_MS
    const now = clock.mono()
    if (now >= last) return
    later(watcher, Math.min(now + options.bookmarkMs, last), () => {
      const revision = watcher.frozenAt ?? options.revision(watcher.spec.resource)
      // As `process` in k8s.io/apiserver, pkg/storage/cacher/cache_watcher.go: it compares with the
      // start, not with the previous bookmark.
      if (revision > watcher.spec.since) send(watcher, watcher.spec.bookmark(revision))
      scheduleBookmark(watcher, endsAt)
    })
  }

  /** The end of a stream arrives after the events that are delayed, as on any connection. */
  function end(watcher: Watcher): void {
    if (watcher.silent) return
    indexes.get(watcher.spec.resource)?.delete(watcher)
    const [head] = watcher.queue
    if (head !== undefined)
      return later(watcher, Math.max(head.due, clock.mono()), () => end(watcher))
    drop(watcher)
    watcher.sink.close()
  }

  function deliver(watcher: Watcher, change: StoreChange): void {
    const event = eventFor(watcher.spec, change)
    if (event === undefined || watcher.frozenAt !== undefined) return
    const struck = faults.strike(['watchCut', 'watchSilent'], watcher.spec.call)
    if (struck === 'watchCut') return cut(watcher, 'the watch was disconnected')
    if (struck === 'watchSilent') watcher.silent = true
    send(watcher, event)
  }

  return {
    open(spec, sink, initial) {
      const frozenAt = spec.frozen ? spec.since : undefined
      const watcher: Watcher = {
        spec,
        sink,
        queue: [],
        open: true,
        silent: false,
        frozenAt,
        cancels: new Set(),
        flushing: false,
      }
      everyone.add(watcher)
      let index = indexes.get(spec.resource)
      if (index === undefined) indexes.set(spec.resource, (index = createIndex()))
      index.add(watcher)
      if (!spec.frozen) for (const event of initial) send(watcher, event)
      if (spec.bookmarks) scheduleBookmark(watcher, clock.mono() + spec.timeoutMs)
      later(watcher, clock.mono() + spec.timeoutMs, () => end(watcher))
      return () => drop(watcher)
    },
    cutAll(message) {
      for (const watcher of everyone) cut(watcher, message)
    },
    freeze(user) {
      for (const watcher of everyone)
        if (watcher.spec.call.user === user)
          watcher.frozenAt ??= options.revision(watcher.spec.resource)
    },
    cutFrozen(user) {
      for (const watcher of everyone)
        if (watcher.spec.call.user === user && watcher.frozenAt !== undefined)
          cut(watcher, 'the API server is restarting')
    },
    get size() {
      return everyone.size
    },
    publish(resource, change) {
      for (const watcher of indexes.get(resource)?.concerned(change) ?? []) deliver(watcher, change)
    },
  }
}

/**
 * The event that a watcher gets for a change: ADDED when the object starts to match its selection,
 * DELETED when it stops matching.
 */
export function eventFor(
  spec: Pick<WatchSpec, 'namespace' | 'selection' | 'present'>,
  change: StoreChange,
): Json | undefined {
  if (spec.namespace !== undefined && change.after.metadata.namespace !== spec.namespace)
    return undefined
  const was = change.before !== undefined && spec.selection.matches(change.before)
  const is = change.type !== 'DELETED' && spec.selection.matches(change.after)
  if (is) return { type: was ? 'MODIFIED' : 'ADDED', object: spec.present(change.after) }
  if (!was || change.before === undefined) return undefined
  const gone =
    change.type === 'DELETED'
      ? change.after
      : {
          ...change.before,
          metadata: { ...change.before.metadata, resourceVersion: String(change.rv) },
        }
  return { type: 'DELETED', object: spec.present(gone) }
}

interface WatcherIndex {
  add(watcher: Watcher): void
  delete(watcher: Watcher): void
  concerned(change: StoreChange): readonly Watcher[]
}

/**
 * Indexes watchers by the field that their selector fixes (`spec.nodeName` for a kubelet), so that
 * a change finds its watchers among a thousand kubelets with one lookup.
 */
function createIndex(): WatcherIndex {
  const broad = new Set<Watcher>()
  const byField = new Map<string, Map<string, Set<Watcher>>>()
  return {
    add(watcher) {
      const { exact } = watcher.spec.selection
      if (exact === undefined) return void broad.add(watcher)
      let byValue = byField.get(exact.field)
      if (byValue === undefined) byField.set(exact.field, (byValue = new Map()))
      let watchers = byValue.get(exact.value)
      if (watchers === undefined) byValue.set(exact.value, (watchers = new Set()))
      watchers.add(watcher)
    },
    delete(watcher) {
      const { exact } = watcher.spec.selection
      if (exact === undefined) return void broad.delete(watcher)
      const byValue = byField.get(exact.field)
      const watchers = byValue?.get(exact.value)
      watchers?.delete(watcher)
      if (watchers?.size === 0) byValue?.delete(exact.value)
    },
    concerned(change) {
      const found = [...broad]
      for (const [field, byValue] of byField) {
        const now = fieldValue(change.after, field)
        found.push(...(byValue.get(now) ?? []))
        const was = change.before === undefined ? now : fieldValue(change.before, field)
        if (was !== now) found.push(...(byValue.get(was) ?? []))
      }
      return found
    },
  }
}
