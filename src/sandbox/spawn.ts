import { linkedController } from '../base/abort.ts'
import type { Clock } from '../base/clock.ts'
import { TransportError } from '../base/errors.ts'
import type { Log } from '../base/log.ts'
import { silentLog } from '../base/log.ts'
import type {
  Outside,
  Process,
  Request,
  Response,
  Transport,
  WatchResponse,
} from '../base/process.ts'
import { seededRandom } from '../base/random.ts'
import { skewed } from './clock.ts'
import { noOutsideAccess } from '../base/no-outside-access.ts'

/** What happens at a write: the process continues, or crashes before or after it. */
export type WriteFate = 'go' | 'crashBefore' | 'crashAfter'

export interface SpawnOptions {
  /** Unique in the sandbox. */
  readonly name: string
  /** User name at the API server. Default: the name. */
  readonly user?: string
  /** How far the process's wall clock is ahead, in milliseconds. Default 0. */
  readonly skewMs?: number
  readonly log?: Log
  readonly outside?: Outside
  /**
   * Called before each write; `n` counts from 1. `crashBefore`: the process dies before the server
   * sees the write. `crashAfter`: the write takes effect, but the answer never arrives. Default:
   * `go`.
   */
  readonly onWrite?: (n: number, request: Request) => WriteFate
}

export type ProcessEnding = 'finished' | 'crashed' | { readonly error: unknown }

export interface Spawned {
  readonly process: Process
  /**
   * Kills the process at once: its sleeps and requests never settle. Writes already sent take
   * effect unless the network loses them.
   */
  crash(): void
  /**
   * Pauses the process: what it sends, receives and waits for in the next `ms` milliseconds happens
   * only after them.
   */
  stall(ms: number): void
  /** Asks the process to end by aborting the signal given to `run`. */
  stop(): void
  /** Never rejects. */
  readonly done: Promise<ProcessEnding>
  /** Number of writes that the process has tried. */
  readonly writes: number
  readonly alive: boolean
}

export type Spawn = (
  run: (process: Process, signal: AbortSignal) => Promise<void>,
  options: SpawnOptions,
) => Spawned

export interface SpawnEnvironment {
  readonly clock: Clock
  readonly server: { as(user: string): Transport }
  readonly random: () => number
  readonly log?: Log
  readonly outside?: Outside
}

export function createSpawn(environment: SpawnEnvironment): Spawn {
  return (run, options) => {
    const life = createLife(environment.clock)
    const transport = mortalTransport(
      environment.server.as(options.user ?? options.name),
      life,
      options.onWrite,
    )
    const stop = new AbortController()
    const outside = options.outside ?? environment.outside ?? noOutsideAccess
    const clock = mortalClock(
      options.skewMs === undefined
        ? environment.clock
        : skewed(environment.clock, { wallOffsetMs: options.skewMs }),
      life,
    )
    const process: Process = {
      name: options.name,
      clock,
      // Each process has its own generator, so that its random numbers do not depend on other
      // processes.
      random: seededRandom(Math.floor(environment.random() * 2 ** 32)),
      transport,
      outside: {
        get: (...request) => life.mortal(outside.get(...request)),
        post: (...request) => life.mortal(outside.post(...request)),
      },
      log: options.log ?? environment.log ?? silentLog,
    }
    const ended = run(process, stop.signal).then(
      (): ProcessEnding => 'finished',
      (error: unknown): ProcessEnding => ({ error }),
    )
    return {
      process,
      crash: () => life.crash(),
      stall: (ms) => life.stall(ms),
      stop: () => stop.abort(new TransportError('Aborted', 'the process was asked to stop')),
      done: Promise.race([
        ended.then((ending) => {
          life.end()
          return ending
        }),
        life.crashed.then((): ProcessEnding => 'crashed'),
      ]),
      get writes() {
        return life.writes
      },
      get alive() {
        return life.alive
      },
    }
  }
}

interface Life {
  alive: boolean
  writes: number
  readonly crashed: Promise<void>
  /** Aborts what the server still does for the process (open watches) when the process is gone. */
  readonly gone: AbortSignal
  crash(): void
  end(): void
  stall(ms: number): void
  /** Resolves when the process is not stalled. Never resolves when it is dead. */
  awake(): Promise<void>
  /** Settles like `promise`, but not before a stall is over, and never when the process is dead. */
  mortal<T>(promise: Promise<T>): Promise<T>
}

function createLife(clock: Clock): Life {
  const gone = new AbortController()
  let stalledUntil = Number.NEGATIVE_INFINITY
  let resolveCrashed: () => void = () => undefined
  const crashed = new Promise<void>((resolve) => {
    resolveCrashed = resolve
  })
  const never = new Promise<never>(() => undefined)

  const life: Life = {
    alive: true,
    writes: 0,
    crashed,
    gone: gone.signal,
    crash() {
      if (!life.alive) return
      life.alive = false
      resolveCrashed()
      gone.abort(new TransportError('ConnectionLost', 'the process died'))
    },
    end() {
      life.alive = false
      gone.abort(new TransportError('ConnectionLost', 'the process ended'))
    },
    stall(ms) {
      stalledUntil = Math.max(stalledUntil, clock.mono() + ms)
    },
    async awake() {
      while (life.alive && clock.mono() < stalledUntil)
        await clock.sleep(stalledUntil - clock.mono())
      if (!life.alive) await never
    },
    async mortal(promise) {
      let failed = false
      let value: unknown
      try {
        value = await promise
      } catch (error) {
        failed = true
        value = error
      }
      if (!life.alive) return never
      if (clock.mono() < stalledUntil) await life.awake()
      if (failed) throw value
      return value as Awaited<typeof promise>
    },
  }
  return life
}

function mortalClock(clock: Clock, life: Life): Clock {
  return {
    wall: () => clock.wall(),
    mono: () => clock.mono(),
    sleep: (ms, signal) => life.mortal(clock.sleep(ms, signal)),
  }
}

function mortalTransport(
  inner: Transport,
  life: Life,
  onWrite: SpawnOptions['onWrite'],
): Transport {
  async function send(request: Request, signal: AbortSignal): Promise<Response> {
    await life.awake()
    if (request.method === 'GET') return life.mortal(inner.send(request, signal))
    const fate = onWrite?.(++life.writes, request) ?? 'go'
    if (fate === 'crashBefore') life.crash()
    if (!life.alive)
      return life.mortal(Promise.reject(new TransportError('ConnectionLost', 'the process died')))
    const sent = inner.send(request, signal)
    if (fate === 'go') return life.mortal(sent)
    await sent.catch(() => undefined)
    life.crash()
    return life.mortal(sent)
  }
  async function watch(request: Request, signal: AbortSignal): Promise<WatchResponse> {
    await life.awake()
    const { controller, unlink } = linkedController(signal, life.gone)
    const opening = inner.watch(request, controller.signal)
    // In a separate chain, so that unlinking does not delay the answer by a microtask.
    opening.then((answer) => answer.status !== 200 && unlink(), unlink)
    const answer = await life.mortal(opening)
    return { ...answer, events: mortalEvents(answer.events, life, unlink) }
  }
  return { send, watch }
}

/** Calls `onEnd` when no more events come, even if the process is dead by then. */
function mortalEvents<T>(
  events: AsyncIterable<T>,
  life: Life,
  onEnd: () => void,
): AsyncIterable<T> {
  return {
    [Symbol.asyncIterator]() {
      const inner = events[Symbol.asyncIterator]()
      return {
        next() {
          const step = inner.next()
          step.then(({ done }) => done === true && onEnd(), onEnd)
          return life.mortal(step)
        },
        return() {
          onEnd()
          return inner.return === undefined
            ? Promise.resolve({ done: true, value: undefined })
            : inner.return()
        },
      }
    },
  }
}
