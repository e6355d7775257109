import { setMaxListeners } from 'node:events'
import { formatMicroTime } from '../../base/clock.ts'
import { DroverError, messageOf } from '../../base/errors.ts'
import { isObject, type JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import { whenAborted } from '../../base/abort.ts'
import { isAlreadyExists, isConflict, isNotFound } from './api-error.ts'
import { createBackoff } from './backoff.ts'
import type { Client } from './client.ts'
import {
  annotationsOf,
  changedAnnotations,
  holderOf,
  TAKEN_FROM,
  takenFrom,
  validityMs,
  withMetadata,
} from './lease-fields.ts'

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
  /** Set on the Lease when this process acquires it. Undefined removes one. */
  readonly annotations?: Readonly<Record<string, string | undefined>> | undefined
  /** Ends the election: the signal of `onLead` aborts, then the Lease is released. */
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
   * Takes over the Lease even from a holder that is renewing it; `onLead` runs once that holder has
   * stopped. When `onLead` returns, the Lease is left to expire, so that no other candidate leads
   * immediately. When the Lease is lost, `runLease` returns. The object given here becomes the
   * owner of the Lease, so that the Lease is deleted with it.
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
  const { process, signal, identity, durationMs, renewDeadlineMs, retryMs } = options
  const { clock, log } = process
  if (!(retryMs > 0 && retryMs < renewDeadlineMs && renewDeadlineMs < durationMs)) {
    throw new DroverError(
      'LeaseSettings',
      `invalid leader election settings: the retry period (${retryMs} ms) must be positive and ` +
        `less than the renew deadline (${renewDeadlineMs} ms), which must be less than the ` +
        `Lease duration (${durationMs} ms)`,
      { retry: 'never' },
    )
  }
  const candidate = new Candidate(options)
  const jitter = createBackoff({
    baseMs: retryMs,
    maxMs: retryMs,
    jitter: 0.2,
    random: process.random,
  })
  while (!signal.aborted) {
    const sentAt = await candidate.tryAcquireOrRenew(false)
    if (sentAt !== undefined) {
      let result: 'lost' | 'done'
      try {
        result = await candidate.lead(sentAt)
      } catch (error) {
        if (!(error instanceof DroverError && error.code === 'LeaderStuck'))
          await candidate.release()
        throw error
      }
      if (result === 'done' && options.takeOver !== undefined) return
      if (result === 'done' || signal.aborted) break
      log.warn('Lease lost', { lease: options.name, identity })
      await candidate.confirmStop()
      if (options.takeOver !== undefined) return
    }
    try {
      await clock.sleep(jitter.next(), signal)
    } catch {
      break
    }
  }
  await candidate.release()
}

/** This process's part in the election: its view of the Lease, and its requests. */
class Candidate {
  private readonly options: LeaseOptions
  private readonly client: Client
  private readonly clock: Process['clock']
  private readonly log: Process['log']
  private readonly signal: AbortSignal
  private readonly identity: string
  private readonly path: string
  private readonly timeoutMs: number
  private observed: Observed | undefined
  /** After a takeover, the monotonic time until which the previous holder may still be leading. */
  private previousHolderUntil = Number.NEGATIVE_INFINITY

  constructor(options: LeaseOptions) {
    this.options = options
    this.client = options.client
    this.clock = options.process.clock
    this.log = options.process.log
    this.signal = options.signal
    this.identity = options.identity
    this.path = leasePath(options.namespace, options.name)
    this.timeoutMs = Math.max(1, Math.floor(options.renewDeadlineMs / 3))
  }

  private observe(lease: JsonObject): Observed {
    const metadata = isObject(lease['metadata']) ? lease['metadata'] : {}
    const spec = isObject(lease['spec']) ? lease['spec'] : {}
    const version = String(metadata['resourceVersion'] as string)
    const holder = holderOf(spec)
    if (this.observed === undefined || holderOf(this.observed.spec) !== holder)
      this.options.onHolder?.(holder)
    const changedAt =
      this.observed?.version === version ? this.observed.changedAt : this.clock.mono()
    this.observed = { lease, spec, version, changedAt }
    return this.observed
  }

  private renewedSpec(spec: JsonObject, now: string): JsonObject {
    const ours = holderOf(spec) === this.identity
    const transitions = Number(spec['leaseTransitions'] ?? 0)
    return {
      ...spec,
      holderIdentity: this.identity,
      leaseDurationSeconds: Math.ceil(this.options.durationMs / 1000),
      acquireTime: ours && typeof spec['acquireTime'] === 'string' ? spec['acquireTime'] : now,
      renewTime: now,
      leaseTransitions: ours ? transitions : transitions + 1,
    }
  }

  private withOwnMetadata(lease: JsonObject): JsonObject {
    const { takeOver, annotations } = this.options
    return withMetadata(lease, {
      ...(takeOver && { ownerReferences: [{ ...takeOver }] }),
      ...(annotations && { annotations: changedAnnotations(lease, annotations) }),
    })
  }

  /**
   * Writes `spec` to the Lease unless it has changed since it was read. Returns false when another
   * client was faster.
   */
  private async compareAndSwap(
    current: Observed,
    spec: JsonObject,
    callSignal: AbortSignal,
  ): Promise<boolean> {
    try {
      this.observe(
        await this.client.replace(
          this.path,
          { ...current.lease, spec },
          { signal: callSignal, timeoutMs: this.timeoutMs },
        ),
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
  private async attempt(leading: boolean): Promise<number | undefined> {
    // A leader knows the Lease, so one PUT renews it. The Lease is read only when that fails.
    if (leading && this.observed !== undefined) {
      const sentAt = this.clock.mono()
      if (
        await this.compareAndSwap(
          this.observed,
          this.renewedSpec(this.observed.spec, formatMicroTime(this.clock.wall())),
          this.signal,
        )
      )
        return sentAt
    }
    let current: Observed
    try {
      current = this.observe(
        await this.client.get(this.path, {
          signal: this.signal,
          timeoutMs: this.timeoutMs,
          retries: 0,
        }),
      )
    } catch (error) {
      if (!isNotFound(error)) throw error
      return this.create()
    }
    const holder = holderOf(current.spec)
    const heldByOther =
      holder !== '' &&
      holder !== this.identity &&
      this.clock.mono() < current.changedAt + validityMs(current.spec, this.options.durationMs)
    if (heldByOther && (this.options.takeOver === undefined || leading)) return undefined
    const sentAt = this.clock.mono()
    // The response may be lost, and the holder may renew until the request arrives.
    if (heldByOther)
      this.previousHolderUntil =
        sentAt + this.timeoutMs + validityMs(current.spec, this.options.durationMs)
    const lease = heldByOther ? takenFrom(holder, current.lease) : current.lease
    return (await this.compareAndSwap(
      { ...current, lease: this.withOwnMetadata(lease) },
      this.renewedSpec(current.spec, formatMicroTime(this.clock.wall())),
      this.signal,
    ))
      ? sentAt
      : undefined
  }

  /**
   * After a takeover, waits until the previous holder confirms that it has stopped, or its term
   * must have ended.
   */
  private async waitForPreviousHolder(stop: AbortSignal): Promise<void> {
    while (
      !stop.aborted &&
      this.clock.mono() < this.previousHolderUntil &&
      annotationsOf(this.observed?.lease)[TAKEN_FROM] !== undefined
    )
      await this.clock.sleep(STOPPED_POLL_MS, stop).catch(() => undefined)
    if (annotationsOf(this.observed?.lease)[TAKEN_FROM] === undefined)
      this.previousHolderUntil = Number.NEGATIVE_INFINITY
  }

  /**
   * Confirms to the process that took over the Lease that this one has stopped. Best effort:
   * without the confirmation, that process waits longer.
   */
  async confirmStop(): Promise<void> {
    // The holder before this process may still be running.
    if (this.clock.mono() < this.previousHolderUntil) return
    try {
      for (let swapped = false; !swapped; ) {
        const current = this.observe(
          await this.client.get(this.path, {
            signal: this.signal,
            timeoutMs: this.timeoutMs,
            retries: 0,
          }),
        )
        const { [TAKEN_FROM]: from, ...annotations } = annotationsOf(current.lease)
        if (from !== this.identity) return
        swapped = await this.compareAndSwap(
          { ...current, lease: withMetadata(current.lease, { annotations }) },
          current.spec,
          this.signal,
        )
      }
    } catch (error) {
      if (!this.signal.aborted)
        this.log.warn(
          'cannot record in the leader election Lease that this controller has stopped',
          {
            lease: this.options.name,
            error: messageOf(error),
          },
        )
    }
  }

  private async create(): Promise<number | undefined> {
    const now = formatMicroTime(this.clock.wall())
    const sentAt = this.clock.mono()
    try {
      const spec = { ...this.renewedSpec({}, now), leaseTransitions: 0 }
      const metadata = { name: this.options.name, namespace: this.options.namespace }
      const lease = this.withOwnMetadata({
        apiVersion: 'coordination.k8s.io/v1',
        kind: 'Lease',
        metadata,
        spec,
      })
      this.observe(
        await this.client.create(leasesPath(this.options.namespace), lease, {
          signal: this.signal,
          timeoutMs: this.timeoutMs,
        }),
      )
      return sentAt
    } catch (error) {
      if (isAlreadyExists(error)) return undefined
      throw error
    }
  }

  async tryAcquireOrRenew(leading: boolean): Promise<number | undefined> {
    try {
      return await this.attempt(leading)
    } catch (error) {
      if (!this.signal.aborted)
        this.log.warn('cannot acquire or renew the leader election Lease', {
          lease: this.options.name,
          leading,
          error: messageOf(error),
        })
      return undefined
    }
  }

  /** Renews the Lease until it is lost, the process ends or `onLead` is done. */
  private async renew(term: Term, stop: AbortController): Promise<void> {
    while (!stop.signal.aborted) {
      const left = term.renewedAt + this.options.renewDeadlineMs - this.clock.mono()
      if (left <= 0) break
      await this.clock.sleep(Math.min(this.options.retryMs, left), stop.signal)
      const sentAt = await this.tryAcquireOrRenew(true)
      if (sentAt !== undefined) term.renewedAt = sentAt
      else if (this.observed !== undefined && holderOf(this.observed.spec) !== this.identity) break
    }
  }

  async lead(renewedAt: number): Promise<'lost' | 'done'> {
    const term: Term = { renewedAt, over: false }
    const stop = new AbortController()
    // Every request of the leader listens to this signal.
    setMaxListeners(0, stop.signal)
    const end = (): void => {
      term.over = true
      stop.abort(this.signal.reason)
    }
    if (this.signal.aborted) end()
    else this.signal.addEventListener('abort', end, { once: true })
    const leading = (): boolean =>
      !term.over && this.clock.mono() < term.renewedAt + this.options.renewDeadlineMs
    this.log.info('Lease acquired', { lease: this.options.name, identity: this.identity })

    let result: 'lost' | 'done' = 'lost'
    const working = (async () => {
      await this.waitForPreviousHolder(stop.signal)
      if (stop.signal.aborted) return
      await this.options.onLead(stop.signal, leading)
      if (!stop.signal.aborted) result = 'done'
    })().finally(end)
    const renewing = this.renew(term, stop)
      .catch(() => {})
      .finally(end)
    // Stops the work as well when the deadline passes while a renewal hangs.
    const watching = (async () => {
      while (leading())
        await this.clock.sleep(
          term.renewedAt + this.options.renewDeadlineMs - this.clock.mono(),
          stop.signal,
        )
    })()
      .catch(() => {})
      .finally(end)
    const [work] = await Promise.allSettled([
      waitForWork(working, stop.signal, this.options.durationMs, this.clock),
      renewing,
      watching,
    ])
    this.signal.removeEventListener('abort', end)
    if (work.status === 'rejected') throw work.reason
    return result
  }

  /**
   * Releases the Lease as client-go does, so that the next holder need not wait for it to expire.
   * Best effort. Reads the Lease first, because the response to the last renewal may have been
   * lost. If the previous holder may still be running, the Lease is left to expire.
   */
  async release(): Promise<void> {
    if (this.observed === undefined || this.clock.mono() < this.previousHolderUntil) return
    const neverAborted = new AbortController().signal
    try {
      const current = this.observe(
        await this.client.get(this.path, {
          signal: neverAborted,
          timeoutMs: this.timeoutMs,
          retries: 0,
        }),
      )
      if (holderOf(current.spec) !== this.identity) return
      const now = formatMicroTime(this.clock.wall())
      const spec = {
        ...current.spec,
        holderIdentity: '',
        leaseDurationSeconds: 1,
        acquireTime: now,
        renewTime: now,
      }
      if (await this.compareAndSwap(current, spec, neverAborted))
        this.log.info('Lease released', { lease: this.options.name, identity: this.identity })
    } catch (error) {
      this.log.warn('cannot release the leader election Lease, leaving it to expire', {
        lease: this.options.name,
        error: messageOf(error),
      })
    }
  }
}

/** Waits for `work` to end, but for no more than `graceMs` after `stop` has aborted. */
async function waitForWork(
  work: Promise<void>,
  stop: AbortSignal,
  graceMs: number,
  clock: Process['clock'],
): Promise<void> {
  const grace = new AbortController()
  const late = (async () => {
    await whenAborted(stop)
    await clock.sleep(graceMs, grace.signal)
    throw new DroverError(
      'LeaderStuck',
      'the controller is no longer the leader, but did not stop its work within the duration ' +
        'of the leader election Lease',
      { retry: 'never' },
    )
  })()
  late.catch(() => {})
  try {
    await Promise.race([work, late])
  } finally {
    grace.abort()
  }
}
