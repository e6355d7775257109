import { formatTime } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import { isForbidden, isNotFound } from './api-error.ts'
import type { Client } from './client.ts'
import { createTokenBucket, type TokenBucket } from './token-bucket.ts'

/** The object of an event. `kubectl describe` finds events by its kind, name, namespace and uid. */
export interface EventSubject {
  readonly apiVersion: string
  readonly kind: string
  /**
   * Undefined for cluster-scoped objects; their events are created in `default`, like those of the
   * kubelet.
   */
  readonly namespace?: string
  readonly name: string
  readonly uid?: string
}

export interface EventDraft {
  readonly on: EventSubject
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  /** Cut at 1,024 characters. */
  readonly message: string
}

/**
 * Records events on a best-effort basis: `record` never throws or waits, and an event that cannot
 * be written is counted and dropped.
 */
export interface EventRecorder {
  record(draft: EventDraft): void
  /** Resolves when all recorded events are written or dropped. */
  flush(): Promise<void>
  readonly counters: {
    readonly written: number
    readonly repeated: number
    readonly dropped: number
    readonly failed: number
  }
}

export interface EventRecorderOptions {
  readonly process: Process
  readonly client: Client
  /** The controller's name, which kubectl shows as the source. */
  readonly component: string
}

/**
 * Within this time a repeated event is only counted. The first repetition after it adds the count
 * to the existing Event.
 */
const REPEAT_MS = 600_000
const MAX_REMEMBERED = 2_048
const MAX_PENDING = 256
/**
 * Limits per object and event type, as in client-go's spam filter: 25 events at once, then one in
 * five minutes.
 */
const BURST = 25
const PER_SECOND = 1 / 300
const TIMEOUT_MS = 10_000
const MAX_MESSAGE = 1_024

interface Known {
  readonly namespace: string
  readonly name: string
  count: number
  /** Monotonic time of the last write. */
  writtenAt: number
}

/** Records core/v1 Events, as SUC does. `kubectl describe` and `kubectl get events` show them. */
export function createEventRecorder({
  process,
  client,
  component,
}: EventRecorderOptions): EventRecorder {
  const { clock, log, random } = process
  const known = new Map<string, Known>()
  const buckets = new Map<string, TokenBucket>()
  const pending: EventDraft[] = []
  const counters = { written: 0, repeated: 0, dropped: 0, failed: 0 }
  let working: Promise<void> | undefined

  function bucketOf({ on, type }: EventDraft): TokenBucket {
    const id = `${on.kind}/${on.namespace ?? ''}/${on.name}/${on.uid ?? ''}/${type}`
    const bucket = buckets.get(id) ?? createTokenBucket(clock, PER_SECOND, BURST)
    remember(buckets, id, bucket)
    return bucket
  }

  async function write(draft: EventDraft): Promise<void> {
    const key = JSON.stringify([draft.on, draft.type, draft.reason, draft.message])
    const before = known.get(key)
    if (before !== undefined && clock.mono() - before.writtenAt < REPEAT_MS) {
      before.count += 1
      counters.repeated += 1
      return
    }
    if (!bucketOf(draft).take()) {
      counters.dropped += 1
      return
    }
    if (before !== undefined && (await repeat(before))) return
    known.delete(key)
    remember(known, key, await create(draft))
  }

  /**
   * Adds the count to the existing Event. Returns false when that is gone; the API server keeps
   * Events for an hour.
   */
  async function repeat(event: Known): Promise<boolean> {
    event.count += 1
    event.writtenAt = clock.mono()
    const patch = { count: event.count, lastTimestamp: formatTime(clock.wall()) }
    try {
      await client.mergePatch(`/api/v1/namespaces/${event.namespace}/events/${event.name}`, patch, {
        timeoutMs: TIMEOUT_MS,
      })
      counters.written += 1
      return true
    } catch (error) {
      if (isNotFound(error)) return false
      throw error
    }
  }

  async function create({ on, type, reason, message }: EventDraft): Promise<Known> {
    const namespace = on.namespace ?? 'default'
    const now = formatTime(clock.wall())
    const unique = Math.floor(random() * 2 ** 32).toString(16)
    // An Event's name may have 253 characters, and so may the subject's: leave room for the suffix.
    const stem = on.name.slice(0, 220).replace(/[^a-z0-9]+$/, '')
    const name = `${stem}.${Math.floor(clock.wall()).toString(16)}${unique.padStart(8, '0')}`
    const event: Known = { namespace, name, count: 1, writtenAt: clock.mono() }
    const body = {
      apiVersion: 'v1',
      kind: 'Event',
      metadata: { name: event.name, namespace },
      involvedObject: on,
      type,
      reason,
      message: message.slice(0, MAX_MESSAGE),
      source: { component },
      reportingComponent: component,
      reportingInstance: process.name,
      firstTimestamp: now,
      lastTimestamp: now,
      count: 1,
    }
    await client.create(`/api/v1/namespaces/${namespace}/events`, body, { timeoutMs: TIMEOUT_MS })
    counters.written += 1
    return event
  }

  async function work(): Promise<void> {
    for (let draft = pending.shift(); draft !== undefined; draft = pending.shift()) {
      try {
        await write(draft)
      } catch (error) {
        counters.failed += 1
        const fields = { reason: draft.reason, error: messageOf(error) }
        if (isForbidden(error)) log.warn('cannot write Event', fields)
        else log.debug('cannot write Event', fields)
      }
    }
    working = undefined
  }

  return {
    record(draft) {
      if (pending.length >= MAX_PENDING) {
        counters.dropped += 1
        return
      }
      pending.push(draft)
      working ??= work()
    },
    async flush() {
      await working
    },
    counters,
  }
}

/** Inserts the entry as the newest, and removes the oldest one beyond the limit. */
function remember<V>(map: Map<string, V>, key: string, value: V): void {
  map.delete(key)
  map.set(key, value)
  if (map.size <= MAX_REMEMBERED) return
  for (const oldest of map.keys()) {
    map.delete(oldest)
    return
  }
}
