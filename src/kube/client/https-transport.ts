import type http from 'node:http'
import type { Clock } from '../../base/clock.ts'
import { TransportError } from '../../base/errors.ts'
import { type Json, parseJson, stringifyJson } from '../../base/json.ts'
import type { Log } from '../../base/log.ts'
import type { Request, Response, Transport, WatchResponse } from '../../base/process.ts'
import { createConnections, type TlsMaterial } from './connections.ts'
import {
  type Deadline,
  type Exchange,
  open,
  readBody,
  startDeadline,
  transportError,
} from './http-exchange.ts'
import { lines } from './lines.ts'
import { pathTemplate } from './path-template.ts'
import { parseRetryAfter } from './retry-after.ts'
import { createAgent, forProxy } from './route.ts'
import { createTokenBucket } from './token-bucket.ts'

export type { TlsMaterial }

/** A finished request, for metrics. */
export interface Call {
  readonly verb: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | 'WATCH'
  /** The path with placeholders instead of names. */
  readonly template: string
  /** Status code, or `<error>` when there was no response (as client-go counts it). */
  readonly code: string
  /** Time until the whole response had arrived; for a watch, until its headers had. */
  readonly seconds: number
}

export interface HttpsTransportOptions {
  /** `https://host:port`. May also be `http:` and have a path prefix. */
  readonly server: string
  readonly clock: Clock
  readonly log: Log
  /**
   * Called before each request. Must return the same object while nothing has changed; a new object
   * leads to new connections.
   */
  readonly tls?: () => TlsMaterial
  readonly proxy?: URL
  /**
   * Returns the bearer token; undefined = none. `refused` is the credential that got a 401 and has
   * to be replaced: the token, or without one the client certificate. A rejection fails the
   * request.
   */
  readonly token?: (refused?: string) => Promise<string | undefined>
  /** Sent with every request, e.g. for impersonation or basic authentication. */
  readonly headers?: Exchange['headers']
  /** Default `drover`. */
  readonly userAgent?: string
  /** Average number of requests per second, not counting watches. Default 200. */
  readonly qps?: number
  /** Requests that may be sent at once. Default 400. */
  readonly burst?: number
  readonly observe?: (call: Call) => void
  /**
   * For commands. A GET whose response has not begun after so many milliseconds is sent again on a
   * new connection, for a minute. An API server without its etcd accepts connections and does not
   * answer, while others behind the same address do.
   */
  readonly resendMs?: number
}

/**
 * `close` drops the pool's idle connections only. Requests that are under way end by their own
 * signals, and new ones are still sent.
 */
export type HttpsTransport = Transport & { close(): void }

/**
 * The rate limit only stops a runaway loop; API Priority and Fairness protects the API server.
 * Starting one upgrade takes about eight requests, and a Plan may start 50 at once, so a lower
 * limit makes cordoned nodes wait for it.
 */
const QPS = 200
const BURST = 400
const TIMEOUT_MS = 30_000
/** For a GET that is sent again. */
const RESEND_LIMIT_MS = 60_000
/** Far more than expected: a page of 500 nodes of 20 KB is 10 MB. */
const MAX_BODY_BYTES = 128 * 1024 * 1024
const MAX_LINE = 32 * 1024 * 1024

export function createHttpsTransport(options: HttpsTransportOptions): HttpsTransport {
  const { clock, log, token, observe, userAgent = 'drover' } = options
  const server = new URL(options.server)
  const prefix = server.pathname.replace(/\/+$/, '')
  const bucket = createTokenBucket(clock, options.qps ?? QPS, options.burst ?? BURST)
  const connections = createConnections(
    (settings) => createAgent(server, options.proxy, settings),
    options.tls,
  )
  let testingPool = false

  function urlOf(request: Request): URL {
    const url = new URL(`${server.origin}${prefix}${request.path}`)
    for (const [name, value] of Object.entries(request.query ?? {}))
      url.searchParams.set(name, value)
    return url
  }

  function exchangeOf(request: Request, bearer: string | undefined): Exchange {
    const body = request.body === undefined ? undefined : stringifyJson(request.body)
    const headers: Record<string, string | string[]> = {
      ...options.headers,
      'user-agent': userAgent,
      accept: request.accept ?? 'application/json',
    }
    if (bearer !== undefined) headers['authorization'] = `Bearer ${bearer}`
    if (body !== undefined) {
      headers['content-type'] = request.contentType ?? 'application/json'
      headers['content-length'] = String(Buffer.byteLength(body))
    }
    return {
      url: urlOf(request),
      method: request.method,
      headers,
      agent: connections.agentFor(request.connection),
      replay: true,
      ...(body === undefined ? {} : { body }),
    }
  }

  async function ask(
    request: Request,
    bearer: string | undefined,
    signal: AbortSignal,
  ): Promise<http.IncomingMessage> {
    const response = await open(forProxy(exchangeOf(request, bearer), options.proxy), signal)
    const { socket, statusCode = 0 } = response
    // A new connection may reach another API server.
    if ((request.connection !== undefined || request.probe === true) && cannotServe(statusCode))
      response.once('end', () => socket.destroy())
    return response
  }

  /**
   * Resolves with the response headers. When the credential is refused, renews it and repeats the
   * request once.
   */
  async function answer(request: Request, signal: AbortSignal): Promise<http.IncomingMessage> {
    const bearer = await token?.()
    const credential = bearer ?? options.tls?.().cert
    const response = await ask(request, bearer, signal)
    if (response.statusCode !== 401 || token === undefined) return response
    const renewed = await token(credential)
    if ((renewed ?? options.tls?.().cert) === credential) return response
    response.resume()
    return ask(request, renewed, signal)
  }

  /** Runs one call under its deadline, and reports the result to the log and to `observe`. */
  async function call<R extends { readonly status: number }>(
    verb: Call['verb'],
    request: Request,
    outer: AbortSignal,
    run: (deadline: Deadline) => Promise<R>,
  ): Promise<R> {
    const deadline = startDeadline(
      clock,
      request.timeoutMs ?? TIMEOUT_MS,
      `${verb} ${request.path}`,
      outer,
    )
    const began = clock.mono()
    let code = '<error>'
    try {
      const result = await run(deadline)
      code = String(result.status)
      if (verb !== 'WATCH' || result.status !== 200) deadline.end()
      return result
    } catch (error) {
      deadline.end()
      throw transportError(error, deadline.signal)
    } finally {
      const seconds = (clock.mono() - began) / 1000
      observe?.({ verb, template: pathTemplate(request.path), code, seconds })
      log.debug('API request', { verb, path: request.path, code, seconds })
    }
  }

  async function admitted(signal: AbortSignal): Promise<void> {
    try {
      await bucket.wait(signal)
    } catch (error) {
      throw transportError(error, signal)
    }
  }

  /** `begun` is called when the headers have arrived. */
  async function unary(
    request: Request,
    signal: AbortSignal,
    begun?: () => void,
  ): Promise<Response> {
    const response = await answer(request, signal)
    begun?.()
    return {
      ...statusOf(response),
      body: decode(await readBody(response, request.maxBytes ?? MAX_BODY_BYTES, signal), response),
    }
  }

  async function resent(
    request: Request,
    resendMs: number,
    signal: AbortSignal,
  ): Promise<Response> {
    // The server may only be slow, so each attempt has more time than the one before.
    for (let waitMs = resendMs; ; waitMs *= 1.5) {
      const attempt = startDeadline(clock, waitMs, request.path, signal)
      try {
        return await unary(request, attempt.signal, () => attempt.lift())
      } catch (error) {
        if (signal.aborted || !attempt.signal.aborted) throw error
        log.debug('API server does not answer, trying a new connection', { path: request.path })
        connections.dropPool()
      } finally {
        attempt.end()
      }
    }
  }

  const sendOnce = (request: Request, signal: AbortSignal): Promise<Response> =>
    call(request.method, request, signal, (deadline) => unary(request, deadline.signal))

  async function probe(request: Request, signal: AbortSignal): Promise<Response> {
    let status: number | undefined
    try {
      const response = await sendOnce(request, signal)
      status = response.status
      return response
    } finally {
      if (!signal.aborted && (status === undefined || status >= 500)) void testPool(request, signal)
    }
  }

  /**
   * Sends a probe over every idle connection at once, which closes those to a server that fails it.
   * The next write would hang on one of them. Closing all would be worse, because their
   * replacements may reach that server too.
   */
  async function testPool(failed: Request, signal: AbortSignal): Promise<void> {
    if (testingPool) return
    const { connection: _dedicated, ...request } = failed
    testingPool = true
    await Promise.allSettled(
      Array.from({ length: connections.idle() }, () => sendOnce(request, signal)),
    )
    testingPool = false
  }

  function statusOf(response: http.IncomingMessage): {
    readonly status: number
    readonly retryAfterMs?: number
  } {
    const retryAfterMs = parseRetryAfter(response.headers['retry-after'], clock.wall())
    return {
      status: response.statusCode ?? 0,
      ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    }
  }

  return {
    async send(request, signal) {
      if (request.probe === true) return probe(request, signal)
      await admitted(signal)
      const { resendMs } = options
      if (resendMs === undefined || request.method !== 'GET') return sendOnce(request, signal)
      return call('GET', { timeoutMs: RESEND_LIMIT_MS, ...request }, signal, (deadline) =>
        resent(request, resendMs, deadline.signal),
      )
    },
    watch(request, signal) {
      return call<WatchResponse>('WATCH', request, signal, async (deadline) => {
        const response = await answer(request, deadline.signal)
        if (response.statusCode !== 200) {
          const body = decode(await readBody(response, MAX_BODY_BYTES, deadline.signal), response)
          return { ...statusOf(response), body, events: nothing() }
        }
        deadline.lift()
        return { ...statusOf(response), events: events(response, deadline) }
      })
    },
    close: () => connections.dropPool(),
  }
}

const cannotServe = (status: number): boolean => status === 429 || status >= 500

function decode(body: Buffer, response: http.IncomingMessage): Json {
  const text = body.toString('utf8')
  const type = response.headers['content-type'] ?? ''
  if (!/^application\/([\w.+-]+\+)?json\b/i.test(type)) return text
  try {
    return parseJson(text)
  } catch (error) {
    // An error page that is wrongly labeled as JSON is still a response.
    if ((response.statusCode ?? 0) >= 300) return text
    throw new TransportError('BadAnswer', 'The answer says it is JSON and is not', error)
  }
}

async function* events(response: http.IncomingMessage, deadline: Deadline): AsyncGenerator<Json> {
  try {
    for await (const line of lines(response, MAX_LINE)) {
      let event: Json
      try {
        event = parseJson(line)
      } catch (error) {
        throw new TransportError('BadAnswer', 'A line of the watch is not JSON', error)
      }
      yield event
    }
  } catch (error) {
    throw transportError(error, deadline.signal)
  } finally {
    deadline.end()
  }
}

async function* nothing(): AsyncGenerator<Json> {}
