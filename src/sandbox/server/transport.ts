import { TransportError } from '../../base/errors.ts'
import type { Request, Response, Transport, WatchResponse } from '../../base/process.ts'
import type { Call, FaultKind } from '../faults.ts'
import type { Handler, ParsedRequest } from './core.ts'
import type { Core } from './core.ts'
import { conflict, expired, internal, tooMany } from './status.ts'
import { createEventQueue } from './event-queue.ts'
import type { ServerAnswer, Who } from './types.ts'
import { openWatch } from './open-watch.ts'

const beforeEffect: readonly FaultKind[] = ['resetBefore', 'throttled', 'serverError', 'hang']
const beforeWrite: readonly FaultKind[] = [
  'resetBefore',
  'throttled',
  'serverError',
  'hang',
  'conflict',
]
const defaultTimeoutMs = 30_000

/** The network between a user and the server, with the latency and the faults of the fault plan. */
export function createTransport(core: Core, handle: Handler, who: Who): Transport {
  return {
    send: (request, signal) =>
      withDeadline(core, request, signal, () => exchange(core, handle, who, request)),
    watch: (request, signal) =>
      withDeadline(core, request, signal, (deadline) =>
        startWatch(core, handle, who, request, signal, deadline),
      ),
  }
}

interface Deadline {
  /** Returns true when the client no longer waits. */
  over(): boolean
}

/**
 * Rejects when the caller aborts the request or its deadline passes. The server continues to
 * process the request.
 */
function withDeadline<T>(
  core: Core,
  request: Request,
  signal: AbortSignal,
  run: (deadline: Deadline) => Promise<T>,
): Promise<T> {
  if (signal.aborted) return Promise.reject(aborted(signal))
  return new Promise<T>((resolve, reject) => {
    let over = false
    const end = (): void => {
      over = true
      signal.removeEventListener('abort', onAbort)
      cancel()
    }
    const onAbort = (): void => {
      end()
      reject(aborted(signal))
    }
    const timeoutMs = request.timeoutMs ?? defaultTimeoutMs
    const cancel = core.clock.at(core.clock.mono() + timeoutMs, () => {
      end()
      core.frozen.closed(request)
      reject(
        new TransportError(
          'Timeout',
          `no response within ${timeoutMs} ms: ${request.method} ${request.path}`,
        ),
      )
    })
    signal.addEventListener('abort', onAbort, { once: true })
    run({ over: () => over }).then(
      (value) => {
        end()
        resolve(value)
      },
      (error: unknown) => {
        end()
        reject(error as Error)
      },
    )
  })
}

function aborted(signal: AbortSignal): TransportError {
  return new TransportError('Aborted', 'the request was aborted', signal.reason)
}

async function exchange(
  core: Core,
  handle: Handler,
  who: Who,
  request: Request,
): Promise<Response> {
  await arrive(core, who, request, handle)
  if (core.frozen.receives(who.user, request)) return new Promise<never>(() => undefined)
  const parsed = handle(who, request)
  const refusal = await refusedByFault(core, parsed)
  if (refusal !== undefined) return delivered(core, refusal)
  // As on a real network, the server processes the request even if the caller gave up before it
  // arrived.
  const { answer, recorded } = parsed.run()
  if (core.faults.strike(['answerLost'], parsed.call) !== undefined) {
    if (recorded !== undefined) recorded.answerLost = true
    await travel(core)
    throw new TransportError(
      'ConnectionLost',
      `the connection was lost before the response arrived: ${request.method} ${request.path}`,
    )
  }
  return delivered(core, answer)
}

async function startWatch(
  core: Core,
  handle: Handler,
  who: Who,
  request: Request,
  signal: AbortSignal,
  deadline: Deadline,
): Promise<WatchResponse> {
  await arrive(core, who, request, handle)
  const parsed = handle(who, { ...request, query: { ...request.query, watch: 'true' } })
  const queue = createEventQueue(signal)
  const refuse = async (answer: ServerAnswer): Promise<WatchResponse> => {
    queue.close()
    return { ...(await delivered(core, answer)), events: queue.events }
  }
  // The watch cache of a real server opens the stream and reports the error as an event.
  const reportAsEvent = async (answer: ServerAnswer): Promise<WatchResponse> => {
    queue.sink.push({ type: 'ERROR', object: answer.body })
    queue.close()
    await travel(core)
    return { status: 200, events: queue.events }
  }
  const refusal = await refusedByFault(core, parsed)
  if (refusal !== undefined) return refuse(refusal)
  const since = request.query?.['resourceVersion']
  if (since !== undefined && core.faults.strike(['watchGone'], parsed.call) !== undefined) {
    const gone = expired(`too old resource version: ${since} (${core.store.revision})`).answer
    return core.faults.random() < 0.5 ? refuse(gone) : reportAsEvent(gone)
  }
  if (parsed.route.is === 'object' && parsed.route.name !== undefined) {
    // Only collections can be watched. For the path of a single object, the server answers with the
    // object.
    const { answer } = parsed.run()
    if (answer.status !== 200) return refuse(answer)
    queue.sink.push(answer.body)
    queue.close()
    await travel(core)
    return { status: 200, events: queue.events }
  }
  const opened = openWatch(core, who, parsed, request, queue.sink)
  if ('answer' in opened)
    return opened.answer.status === 410 ? reportAsEvent(opened.answer) : refuse(opened.answer)
  queue.onEnd(opened.close)
  await travel(core)
  if (deadline.over()) opened.close()
  return { status: 200, dateMs: dateOf(core), events: queue.events }
}

/** Waits for the latency of one direction. Without latency, creates no timer. */
async function travel(core: Core): Promise<void> {
  const ms = core.faults.latency()
  if (ms > 0) await core.clock.sleep(ms)
}

async function arrive(core: Core, who: Who, request: Request, handle: Handler): Promise<void> {
  await travel(core)
  if (!core.faults.down(core.clock.mono())) return
  core.faults.struck('outage', handle(who, request).call)
  throw new TransportError('ConnectionFailed', 'connection refused')
}

/** The Date header has whole seconds. */
const dateOf = ({ clock }: Core): number => Math.floor(clock.wall() / 1000) * 1000

async function delivered(core: Core, answer: ServerAnswer): Promise<Response> {
  const dateMs = dateOf(core)
  await travel(core)
  return {
    status: answer.status,
    dateMs,
    body: answer.body,
    ...(answer.retryAfterSeconds === undefined
      ? {}
      : { retryAfterMs: answer.retryAfterSeconds * 1000 }),
  }
}

/**
 * Applies the faults that occur before the server processes a request: returns an error answer,
 * throws, or never settles.
 */
async function refusedByFault(
  core: Core,
  parsed: ParsedRequest,
): Promise<ServerAnswer | undefined> {
  const { call } = parsed
  const editing = call.verb === 'update' || call.verb === 'patch'
  const kind = core.faults.strike(editing ? beforeWrite : beforeEffect, call)
  switch (kind) {
    case undefined:
      return undefined
    case 'resetBefore':
      await travel(core)
      throw new TransportError('ConnectionLost', 'connection reset by peer')
    case 'hang':
      return new Promise<never>(() => undefined)
    default: {
      core.history.count(call.user, call.verb, call.resource)
      return faultAnswer(core, kind, call)
    }
  }
}

function faultAnswer(core: Core, kind: FaultKind, call: Call): ServerAnswer {
  if (kind === 'throttled')
    return tooMany('Too many requests, please try again later.', core.faults.retryAfterSeconds())
      .answer
  if (kind === 'conflict')
    return conflict(
      { group: call.group, plural: call.resource.split('/')[0] ?? '' },
      call.name ?? '',
    ).answer
  return internal('etcdserver: request timed out').answer
}
