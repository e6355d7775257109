import { setMaxListeners } from 'node:events'
import { formatMicroTime } from '../../base/clock.ts'
import { DroverError, messageOf } from '../../base/errors.ts'
import { isObject, type JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import { whenAborted } from '../../base/abort.ts'
import { isAlreadyExists, isConflict, isNotFound } from './api-error.ts'
import { createBackoff } from './backoff.ts'
import type { Client } from './client.ts'

export interface LeaseOptions {
  readonly process: Process
  readonly client: Client
  readonly namespace: string
  readonly name: string
  /** Unique among all candidates for the Lease. */
  readonly identity: string
  /**
   * How long other candidates wait after the last renewal they saw. Sent in whole seconds, rounded
   * up.
   */
  readonly durationMs: number
  /**
   * How long this process counts as the leader after the start of its last successful renewal. Must
   * be below `durationMs`.
   */
  readonly renewDeadlineMs: number
  /**
   * Time between renewals, and between a candidate's attempts to acquire the Lease (with jitter).
   * Must be below `renewDeadlineMs`.
   */
  readonly retryMs: number
  /** Ends the election: `onLead` is told to stop, then the Lease is released. */
  readonly signal: AbortSignal
  /**
   * Runs while this process leads; `signal` aborts when leadership is lost or the process ends.
   * `leading` returns false from the moment the renew deadline passes, even before any timer has
   * fired: call it before each write. When `onLead` returns, the Lease is released and `runLease`
   * returns; when it throws, `runLease` throws the same error.
   */
  readonly onLead: (signal: AbortSignal, leading: () => boolean) => Promise<void>
  /**
   * Called with the holder in the Lease when it is first read and whenever it changes; empty = no
   * holder.
   */
  readonly onHolder?: (holder: string) => void
  /**
   * Takes the Lease even from a holder that renews it; `onLead` runs when that holder has stopped.
   * When `onLead` has returned, the Lease is left to expire, so that no other candidate leads at
   * once. When it is lost, `runLease` returns. The object given here becomes the owner of the
   * Lease, so that the Lease is deleted with it.
   */
  readonly takeOver?: {
    readonly apiVersion: string
    readonly kind: string
    readonly name: string
    readonly uid: string
  }
}

const leasesPath = (namespace: string): string =>
  `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`

export const leasePath = (namespace: string, name: string): string =>
  `${leasesPath(namespace)}/${name}`

/**
 * On a Lease that was taken over: its last holder, which removes the annotation when it has
 * stopped.
 */
const TAKEN_FROM = 'drover.io/taken-from'
const STOPPED_POLL_MS = 500

/** The Lease as last read, and when it was last seen to change. */
interface Observed {
  readonly lease: JsonObject
  readonly spec: JsonObject
  readonly version: string
  /**
   * Monotonic time. Expiry is counted from here, so that it does not depend on the clocks of other
   * machines.
   */
  readonly changedAt: number
}

interface Term {
  /** Monotonic time at which the last successful renewal was sent. */
  renewedAt: number
  over: boolean
}

/**
 * Leader election on a coordination.k8s.io/v1 Lease, in the format of client-go, so that Drover and
 * any controller that elects with client-go on the same Lease exclude each other. Every write is a
 * compare-and-swap by resourceVersion. Losing the Lease is not an error: `onLead` is stopped and
 * the election continues. Returns when the signal aborts or `onLead` returns.
 */
export async function runLease(options: LeaseOptions): Promise<void> {
  const { process, client, signal, identity, durationMs, renewDeadlineMs, retryMs } = options
  const { clock, log } = process
  if (!(retryMs > 0 && retryMs < renewDeadlineMs && renewDeadlineMs < durationMs)) {
    throw new DroverError(
      'LeaseSettings',
      `lease: 0 < retry (${retryMs} ms) < renew deadline (${renewDeadlineMs} ms) < duration (${durationMs} ms) must hold`,
      {
        retry: 'never',
      },
    )
  }
  const collection = leasesPath(options.namespace)
  const path = leasePath(options.namespace, options.name)
  const timeoutMs = Math.max(1, Math.floor(renewDeadlineMs / 3))
  const jitter = createBackoff({
    baseMs: retryMs,
    maxMs: retryMs,
    jitter: 0.2,
    random: process.random,
  })
  let observed: Observed | undefined
  /**
   * Monotonic time until which the holder from which the Lease was taken may still count as the
   * leader.
   */
  let othersUntil = Number.NEGATIVE_INFINITY

  function observe(lease: JsonObject): Observed {
    const metadata = isObject(lease['metadata']) ? lease['metadata'] : {}
    const spec = isObject(lease['spec']) ? lease['spec'] : {}
    const version = String(metadata['resourceVersion'] as string)
    const holder = holderOf(spec)
    if (observed === undefined || holderOf(observed.spec) !== holder) options.onHolder?.(holder)
    const changedAt = observed?.version === version ? observed.changedAt : clock.mono()
    observed = { lease, spec, version, changedAt }
    return observed
  }

  function recordOf(spec: JsonObject, now: string): JsonObject {
    const ours = holderOf(spec) === identity
    const transitions = Number(spec['leaseTransitions'] ?? 0)
    return {
      ...spec,
      holderIdentity: identity,
      leaseDurationSeconds: Math.ceil(durationMs / 1000),
      acquireTime: ours && typeof spec['acquireTime'] === 'string' ? spec['acquireTime'] : now,
      renewTime: now,
      leaseTransitions: ours ? transitions : transitions + 1,
    }
  }

  const owned = (lease: JsonObject): JsonObject =>
    options.takeOver === undefined
      ? lease
      : withMetadata(lease, { ownerReferences: [{ ...options.takeOver }] })

  /**
   * Writes `spec` to the Lease unless it has changed since it was read. Returns false when another
   * client was faster.
   */
  async function swap(
    current: Observed,
    spec: JsonObject,
    callSignal: AbortSignal,
  ): Promise<boolean> {
    try {
      observe(
        await client.replace(path, { ...current.lease, spec }, { signal: callSignal, timeoutMs }),
      )
      return true
    } catch (error) {
      if (isConflict(error) || isNotFound(error)) return false
      throw error
    }
  }

  /**
   * Tries once to acquire or renew the Lease. Resolves with the time at
   * which the successful write was sent, or undefined if it did not succeed.
   */
  async function attempt(leading: boolean): Promise<number | undefined> {
    // A leader knows the Lease, so one PUT renews it. The Lease is read only when that fails.
    if (leading && observed !== undefined) {
      const sentAt = clock.mono()
      if (await swap(observed, recordOf(observed.spec, formatMicroTime(clock.wall())), signal))
        return sentAt
    }
    let current: Observed
    try {
      current = observe(await client.get(path, { signal, timeoutMs, retries: 0 }))
    } catch (error) {
      if (!isNotFound(error)) throw error
      return create()
    }
    const holder = holderOf(current.spec)
    const held =
      holder !== '' &&
      holder !== identity &&
      clock.mono() < current.changedAt + heldFor(current.spec, durationMs)
    if (held && (options.takeOver === undefined || leading)) return undefined
    const sentAt = clock.mono()
    // The answer may be lost, and the holder may renew until the request arrives.
    if (held) othersUntil = sentAt + timeoutMs + heldFor(current.spec, durationMs)
    const lease = held ? takenFrom(holder, current.lease) : current.lease
    return (await swap(
      { ...current, lease: owned(lease) },
      recordOf(current.spec, formatMicroTime(clock.wall())),
      signal,
    ))
      ? sentAt
      : undefined
  }

  /**
   * Waits until the holder from which the Lease was taken says that it has stopped, or has to have
   * stopped.
   */
  async function othersStopped(stop: AbortSignal): Promise<void> {
    while (
      !stop.aborted &&
      clock.mono() < othersUntil &&
      annotationsOf(observed?.lease)[TAKEN_FROM] !== undefined
    )
      await clock.sleep(STOPPED_POLL_MS, stop).catch(() => undefined)
    if (annotationsOf(observed?.lease)[TAKEN_FROM] === undefined)
      othersUntil = Number.NEGATIVE_INFINITY
  }

  /**
   * Tells the process that took the Lease over that the work here has ended. Best effort: otherwise
   * that process waits longer.
   */
  async function confirmStop(): Promise<void> {
    // The holder before this process may still be at work.
    if (clock.mono() < othersUntil) return
    try {
      for (let swapped = false; !swapped; ) {
        const current = observe(await client.get(path, { signal, timeoutMs, retries: 0 }))
        const { [TAKEN_FROM]: from, ...annotations } = annotationsOf(current.lease)
        if (from !== identity) return
        swapped = await swap(
          { ...current, lease: withMetadata(current.lease, { annotations }) },
          current.spec,
          signal,
        )
      }
    } catch (error) {
      if (!signal.aborted)
        log.warn('end of leadership could not be confirmed', {
          lease: options.name,
          error: messageOf(error),
        })
    }
  }

  async function create(): Promise<number | undefined> {
    const now = formatMicroTime(clock.wall())
    const sentAt = clock.mono()
    try {
      const spec = { ...recordOf({}, now), leaseTransitions: 0 }
      const metadata = { name: options.name, namespace: options.namespace }
      const lease = owned({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec })
      observe(await client.create(collection, lease, { signal, timeoutMs }))
      return sentAt
    } catch (error) {
      if (isAlreadyExists(error)) return undefined
      throw error
    }
  }

  async function attemptLogged(leading: boolean): Promise<number | undefined> {
    try {
      return await attempt(leading)
    } catch (error) {
      if (!signal.aborted)
        log.warn('Lease could not be renewed or acquired', {
          lease: options.name,
          leading,
          error: messageOf(error),
        })
      return undefined
    }
  }

  /** Renews the Lease until it is lost, the process ends or `onLead` is done. */
  async function renew(term: Term, stop: AbortController): Promise<void> {
    while (!stop.signal.aborted) {
      const left = term.renewedAt + renewDeadlineMs - clock.mono()
      if (left <= 0) break
      await clock.sleep(Math.min(retryMs, left), stop.signal)
      const sentAt = await attemptLogged(true)
      if (sentAt !== undefined) term.renewedAt = sentAt
      else if (observed !== undefined && holderOf(observed.spec) !== identity) break
    }
  }

  async function lead(renewedAt: number): Promise<'lost' | 'done'> {
    const term: Term = { renewedAt, over: false }
    const stop = new AbortController()
    // Every request of the leader listens to this signal.
    setMaxListeners(0, stop.signal)
    const end = (): void => {
      term.over = true
      stop.abort(signal.reason)
    }
    if (signal.aborted) end()
    else signal.addEventListener('abort', end, { once: true })
    const leading = (): boolean => !term.over && clock.mono() < term.renewedAt + renewDeadlineMs
    log.info('Lease acquired', { lease: options.name, identity })

    let result: 'lost' | 'done' = 'lost'
    const working = (async () => {
      await othersStopped(stop.signal)
      if (stop.signal.aborted) return
      await options.onLead(stop.signal, leading)
      if (!stop.signal.aborted) result = 'done'
    })().finally(end)
    const renewing = renew(term, stop)
      .catch(() => {})
      .finally(end)
    // Stops the work as well when the deadline passes while a renewal hangs.
    const watching = (async () => {
      while (leading())
        await clock.sleep(term.renewedAt + renewDeadlineMs - clock.mono(), stop.signal)
    })()
      .catch(() => {})
      .finally(end)
    const [work] = await Promise.allSettled([settle(working), renewing, watching])
    signal.removeEventListener('abort', end)
    if (work.status === 'rejected') throw work.reason
    return result

    /**
     * Waits for the work to end, but after it was told to stop no longer than the Lease's duration.
     */
    async function settle(work: Promise<void>): Promise<void> {
      const grace = new AbortController()
      const late = (async () => {
        await whenAborted(stop.signal)
        await clock.sleep(durationMs, grace.signal)
        throw new DroverError(
          'LeaderStuck',
          'The work of a leader that was told to stop did not end within the Lease duration',
          {
            retry: 'never',
          },
        )
      })()
      late.catch(() => {})
      try {
        await Promise.race([work, late])
      } finally {
        grace.abort()
      }
    }
  }

  /**
   * Releases the Lease as client-go does, so that the next holder need not wait for it to expire.
   * Best effort. Reads the Lease first, because the response to the last renewal may have been
   * lost. A Lease whose former holder may still be at work expires by itself.
   */
  async function release(): Promise<void> {
    if (observed === undefined || clock.mono() < othersUntil) return
    const afterAll = new AbortController().signal
    try {
      const current = observe(await client.get(path, { signal: afterAll, timeoutMs, retries: 0 }))
      if (holderOf(current.spec) !== identity) return
      const now = formatMicroTime(clock.wall())
      const spec = {
        ...current.spec,
        holderIdentity: '',
        leaseDurationSeconds: 1,
        acquireTime: now,
        renewTime: now,
      }
      if (await swap(current, spec, afterAll))
        log.info('Lease released', { lease: options.name, identity })
    } catch (error) {
      log.warn('Lease could not be released and will expire', {
        lease: options.name,
        error: messageOf(error),
      })
    }
  }

  while (!signal.aborted) {
    const sentAt = await attemptLogged(false)
    if (sentAt !== undefined) {
      let result: 'lost' | 'done'
      try {
        result = await lead(sentAt)
      } catch (error) {
        if (!(error instanceof DroverError && error.code === 'LeaderStuck')) await release()
        throw error
      }
      if (result === 'done' && options.takeOver !== undefined) return
      if (result === 'done' || signal.aborted) break
      log.warn('Lease lost', { lease: options.name, identity })
      await confirmStop()
      if (options.takeOver !== undefined) return
    }
    try {
      await clock.sleep(jitter.next(), signal)
    } catch {
      break
    }
  }
  await release()
}

function holderOf(spec: JsonObject): string {
  return typeof spec['holderIdentity'] === 'string' ? spec['holderIdentity'] : ''
}

const annotationsOf = (lease: JsonObject | undefined): Readonly<Record<string, string>> =>
  ((lease?.['metadata'] as JsonObject | undefined)?.['annotations'] ?? {}) as Readonly<
    Record<string, string>
  >

const withMetadata = (lease: JsonObject, more: JsonObject): JsonObject => ({
  ...lease,
  metadata: { ...(lease['metadata'] as JsonObject), ...more },
})

const takenFrom = (holder: string, lease: JsonObject): JsonObject =>
  withMetadata(lease, { annotations: { ...annotationsOf(lease), [TAKEN_FROM]: holder } })

/**
 * How long the Lease is valid without a renewal: the duration that the holder wrote, or our own if
 * there is none.
 */
function heldFor(spec: JsonObject, ownDurationMs: number): number {
  const seconds = Number(spec['leaseDurationSeconds'] ?? 0)
  return seconds > 0 ? seconds * 1000 : ownDurationMs
}
