import { linkedController } from '../../base/abort.ts'
import { messageOf, TransportError } from '../../base/errors.ts'
import { isObject, type Json, type JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import { ApiError, isGone } from './api-error.ts'
import { createBackoff } from './backoff.ts'
import type { Client } from './client.ts'
import { createProbe } from './probe.ts'
import type { Entry, Store } from './store.ts'

const BACKOFF_BASE_MS = 800
const BACKOFF_MAX_MS = 30_000
/**
 * Longest wait while the API server is unreachable. Connection attempts do not load it,
 * and a rollout waits for its return, for example when the only server is upgraded.
 */
const UNREACHABLE_MAX_MS = 5_000
/**
 * A watch that lasted this long counts as healthy, whatever ended it, and resets the backoff: an
 * API server may restart now and then.
 */
const HEALTHY_MS = 10_000
/**
 * Objects per page. Each page is parsed as a whole: with 5,000 nodes of 12 KB, memory peaks at 216
 * MB with pages of 500 and at 137 MB with pages of 100. Where Node keeps its young generation small
 * (as in our image), a page of 25 fits into it, and reading 1,000 nodes of 14 KB takes 120 ms less
 * CPU time than with pages of 100.
 */
const PAGE_SIZE = 25
/**
 * How long a watch lasts. It is the longest time for which an API server without etcd goes
 * unnoticed.
 */
const WATCH_MS = 15_000
/** A watch that is overdue and silent for this long has lost its connection or its server. */
const OVERDUE_MS = 5_000
/**
 * After this many failures in a row without a line or a complete watch, the resource version
 * itself may be invalid (after a restore of etcd from a snapshot): list again.
 */
const SUSPECT_FAILURES = 5
/** Longest Retry-After that is respected. */
const MAX_RETRY_AFTER_MS = 300_000

export type ReflectorFailure = 'list' | 'watch' | 'stall' | 'badLine'

export interface ReflectorOptions<T> {
  readonly process: Process
  readonly client: Client
  /** Path of the collection, e.g. `/api/v1/nodes`. */
  readonly path: string
  /**
   * Path of a small object that is read before each watch, to test the API server. It need not
   * exist.
   */
  readonly probePath: string
  /** Label and field selectors. */
  readonly query?: Readonly<Record<string, string>>
  /** Accept header of the lists. */
  readonly accept?: string
  /**
   * Accept header of the watches. Default: that of the lists. It differs for metadata only:
   * a list is a PartialObjectMetadataList, an event's object a PartialObjectMetadata.
   */
  readonly watchAccept?: string
  /** Objects per list page. Default 25. */
  readonly pageSize?: number
  readonly store: Store<T>
  readonly signal: AbortSignal
  readonly onError?: (error: unknown, failure: ReflectorFailure) => void
  /** Called each time the API server has accepted a watch. */
  readonly onWatch?: () => void
  /** Incremented as things happen; created with `reflectorCounters`. */
  readonly counters?: ReflectorCounters
}

export interface ReflectorCounters {
  lists: number
  watches: number
  events: number
  bookmarks: number
  badLines: number
  stalls: number
  errors: number
}

export const reflectorCounters = (): ReflectorCounters => ({
  lists: 0,
  watches: 0,
  events: 0,
  bookmarks: 0,
  badLines: 0,
  stalls: 0,
  errors: 0,
})

/**
 * Keeps `store` in sync with a collection: one paged list, then watches that resume
 * from the last version seen. Ends only when the signal aborts; never rejects.
 *
 * Each watch is short, and follows a quorum read on the same connection. The store is fresh when
 * such a watch ends on time. Bookmarks say nothing about that: see
 * docs/development/adr/0023-short-watches-after-a-quorum-read.md.
 */
export async function runReflector<T>(options: ReflectorOptions<T>): Promise<void> {
  const { process, client, signal, path, store } = options
  const { clock, random } = process
  const counters = options.counters ?? reflectorCounters()
  const backoff = createBackoff({ baseMs: BACKOFF_BASE_MS, maxMs: BACKOFF_MAX_MS, random })
  // An outage must not lengthen the wait after the first errors of a starting API server.
  const reconnects = createBackoff({ baseMs: BACKOFF_BASE_MS, maxMs: UNREACHABLE_MAX_MS, random })
  const position: Position = {
    version: undefined,
    accepted: undefined,
    failures: 0,
    connection: {},
  }
  const probe = createProbe({
    clock,
    client,
    path: options.probePath,
    connection: position.connection,
    signal,
  })
  const wasHealthy = (): boolean =>
    position.accepted !== undefined && clock.mono() - position.accepted >= HEALTHY_MS

  for (let first = true; !signal.aborted; first = false) {
    let wait = 0
    let failed = false
    let expired = false
    let unreachable = false
    let timedOut = false
    const listed = position.version === undefined
    position.accepted = undefined
    try {
      // The first list is a quorum read itself.
      if (!first && (await probe()).restored) position.version = undefined
      position.version ??= await list(options, counters, position.connection)
      await watch(options, counters, position, position.version)
      if (wasHealthy()) {
        store.touch()
        position.failures = 0
      }
    } catch (error) {
      if (signal.aborted) return
      failed = true
      const failure = failureOf(error, position)
      counters.errors += 1
      if (failure === 'badLine') counters.badLines += 1
      if (failure === 'stall') counters.stalls += 1
      expired = isGone(error)
      unreachable = error instanceof TransportError && error.code === 'ConnectionFailed'
      timedOut = error instanceof TransportError && error.code === 'Timeout'
      process.log.warn('watch interrupted, retrying', { path, failure, error: messageOf(error) })
      report(options, error, failure)
      wait = Math.min(error instanceof ApiError ? (error.retryAfterMs ?? 0) : 0, MAX_RETRY_AFTER_MS)
      position.failures += 1
      if (mustRelist(error) || position.failures >= SUSPECT_FAILURES) {
        position.version = undefined
        position.failures = 0
      }
    }
    const healthy = wasHealthy()
    if (healthy) {
      backoff.reset()
      reconnects.reset()
    }
    // Continue without a wait only when the server cleanly ended a healthy watch, when the
    // version has expired and was not listed just now, or after a timeout, which was a wait itself.
    if ((failed || !healthy) && (!expired || listed) && !timedOut)
      wait = Math.max(
        wait,
        unreachable ? Math.min(reconnects.next(), UNREACHABLE_MAX_MS) : backoff.next(),
      )
    try {
      await clock.sleep(wait, signal)
    } catch {
      return
    }
  }
}

interface Position {
  /** Where the next watch starts; undefined = list first. */
  version: string | undefined
  /** Monotonic time at which the server accepted the current watch. */
  accepted: number | undefined
  /** Failures in a row, without a line or a complete watch in between. */
  failures: number
  /** Identifies the connection that carries the probes, lists and watches. */
  readonly connection: object
}

class Stalled extends TransportError {}

/** Lists page by page and keeps only what the store projects. Returns the version to watch from. */
async function list<T>(
  { client, path, query, accept, pageSize = PAGE_SIZE, store, signal }: ReflectorOptions<T>,
  counters: ReflectorCounters,
  connection: object,
): Promise<string> {
  counters.lists += 1
  // Taken once, even if the list starts over: an overlay may last longer than necessary, but never
  // shorter.
  const mark = store.mark()
  let entries: Entry<T>[] = []
  let version = ''
  const pages = client.pages<JsonObject>(path, {
    signal,
    pageSize,
    connection,
    ...(query === undefined ? {} : { query }),
    ...(accept === undefined ? {} : { accept }),
  })
  for await (const page of pages) {
    if (page.first) entries = []
    for (const item of page.items) entries.push(store.prepare(item))
    version = page.resourceVersion
  }
  if (version === '')
    throw new TransportError('BadAnswer', `${path}: the list response has no resourceVersion`)
  store.replaceAll(entries, mark)
  return version
}

/** Runs one watch. Returns when the server ends it cleanly. */
async function watch<T>(
  options: ReflectorOptions<T>,
  counters: ReflectorCounters,
  position: Position,
  version: string,
): Promise<void> {
  const { process, client, path, query, store } = options
  const accept = options.watchAccept ?? options.accept
  const { clock } = process
  const { controller, unlink } = linkedController(options.signal)
  // When the watch should end. Lines that still arrive after that postpone it.
  let due = clock.mono() + WATCH_MS
  counters.watches += 1
  let stalled = false

  async function abortWhenOverdue(): Promise<void> {
    for (;;) {
      const left = due + OVERDUE_MS - clock.mono()
      if (left <= 0) break
      await clock.sleep(left, controller.signal)
    }
    stalled = true
    controller.abort(
      new Stalled(
        'Timeout',
        `${path}: the watch stalled: the API server did not close it ` +
          `after its ${WATCH_MS / 1000} s timeout`,
      ),
    )
  }
  // The guard rejects only when the watch has ended and the controller is aborted.
  const watchdog = abortWhenOverdue().catch(() => {})

  try {
    const { events } = await client.watch(path, {
      signal: controller.signal,
      connection: position.connection,
      query: {
        ...query,
        resourceVersion: version,
        allowWatchBookmarks: 'true',
        timeoutSeconds: String(WATCH_MS / 1000),
      },
      ...(accept === undefined ? {} : { accept }),
    })
    position.accepted = clock.mono()
    due = position.accepted + WATCH_MS
    options.onWatch?.()
    for await (const line of events) {
      due = Math.max(due, clock.mono())
      handleEvent(line, path, store, position, counters)
      position.failures = 0
    }
  } catch (error) {
    throw stalled ? controller.signal.reason : error
  } finally {
    // With a reason, because Node otherwise creates an error with a stack trace for each watch.
    controller.abort('ended')
    unlink()
    await watchdog
  }
}

function handleEvent<T>(
  line: Json,
  path: string,
  store: Store<T>,
  position: Position,
  counters: ReflectorCounters,
): void {
  const object = isObject(line) ? line['object'] : undefined
  if (!isObject(line) || !isObject(object))
    throw new TransportError(
      'BadAnswer',
      `${path}: the watch returned a line that is not a watch event`,
    )
  const type = line['type']
  switch (type) {
    case 'ADDED':
    case 'MODIFIED':
    case 'DELETED':
      counters.events += 1
      store.apply({ type, object })
      break
    case 'BOOKMARK':
      counters.bookmarks += 1
      break
    case 'ERROR':
      throw errorEvent(path, object)
    default:
      throw new TransportError('BadAnswer', `${path}: unknown watch event type`)
  }
  const metadata = object['metadata']
  const version = isObject(metadata) ? metadata['resourceVersion'] : undefined
  if (typeof version === 'string' && version !== '') position.version = version
}

function errorEvent(path: string, status: JsonObject): ApiError {
  const details = isObject(status['details']) ? status['details'] : {}
  const seconds = details['retryAfterSeconds']
  return new ApiError(`WATCH ${path}`, {
    status: typeof status['code'] === 'number' ? status['code'] : 500,
    ...(typeof seconds === 'number' ? { retryAfterMs: seconds * 1000 } : {}),
    body: status,
  })
}

/**
 * Whether the version can no longer be watched, or the collection is gone: 410, and for a watch
 * also 400 and 404.
 */
function mustRelist(error: unknown): boolean {
  return (
    isGone(error) || (error instanceof ApiError && (error.status === 400 || error.status === 404))
  )
}

function failureOf(error: unknown, position: Position): ReflectorFailure {
  if (position.version === undefined) return 'list'
  if (error instanceof Stalled) return 'stall'
  return error instanceof TransportError && error.code === 'BadAnswer' ? 'badLine' : 'watch'
}

function report<T>(
  { onError, process, path }: ReflectorOptions<T>,
  error: unknown,
  failure: ReflectorFailure,
): void {
  try {
    onError?.(error, failure)
  } catch (thrown) {
    process.log.error('internal error while handling a failed watch', {
      path,
      error: messageOf(thrown),
    })
  }
}
