import type http from 'node:http'
import type { Clock } from '../../base/clock.ts'
import { TransportError } from '../../base/errors.ts'
import { type Json, parseJson, stringifyJson } from '../../base/json.ts'
import type { Log } from '../../base/log.ts'
import type { Request, Response, Transport, WatchResponse } from '../../base/process.ts'
import { withCertificateHint } from './certificate-hints.ts'
import { type Connections, createConnections, type TlsMaterial } from './connections.ts'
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
import { parseHttpDate } from './server-clock.ts'
import { createTokenBucket, type TokenBucket } from './token-bucket.ts'

export type { TlsMaterial }

/** A finished request, for metrics. */
export interface FinishedCall {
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
  readonly observe?: (call: FinishedCall) => void
  /**
   * For CLI commands. A GET whose response has not onHeaders after this many milliseconds is sent
   * again on a new connection, for up to a minute. An API server that has lost etcd accepts
   * connections but does not respond, while others behind the same address do.
   */
  readonly resendMs?: number
}

/**
 * `close` drops only the pool's idle connections. Requests in progress end by their own signals,
 * and new ones are still sent.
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
  const api = new ApiTransport(options)
  return {
    send: (request, signal) => api.send(request, signal),
    watch: (request, signal) => api.watch(request, signal),
    close: () => api.close(),
  }
}

class ApiTransport {
  private readonly options: HttpsTransportOptions
  private readonly server: URL
  private readonly prefix: string
  private readonly userAgent: string
  private readonly bucket: TokenBucket
  private readonly connections: Connections
  private testingPool = false

  constructor(options: HttpsTransportOptions) {
    this.options = options
    this.server = new URL(options.server)
    this.prefix = this.server.pathname.replace(/\/+$/, '')
    this.userAgent = options.userAgent ?? 'drover'
    this.bucket = createTokenBucket(options.clock, options.qps ?? QPS, options.burst ?? BURST)
    this.connections = createConnections(
      (settings) => createAgent(this.server, options.proxy, settings),
      options.tls,
    )
  }

  private urlOf(request: Request): URL {
    const url = new URL(`${this.server.origin}${this.prefix}${request.path}`)
    for (const [name, value] of Object.entries(request.query ?? {}))
      url.searchParams.set(name, value)
    return url
  }

  private exchangeOf(request: Request, bearer: string | undefined): Exchange {
    const body = request.body === undefined ? undefined : stringifyJson(request.body)
    const headers: Record<string, string | string[]> = {
      ...this.options.headers,
      'user-agent': this.userAgent,
      accept: request.accept ?? 'application/json',
    }
    if (bearer !== undefined) headers['authorization'] = `Bearer ${bearer}`
    if (body !== undefined) {
      headers['content-type'] = request.contentType ?? 'application/json'
      headers['content-length'] = String(Buffer.byteLength(body))
    }
    return {
      url: this.urlOf(request),
      method: request.method,
      headers,
      agent: this.connections.agentFor(request.connection),
      replay: true,
      ...(body === undefined ? {} : { body }),
    }
  }

  private async openOnce(
    request: Request,
    bearer: string | undefined,
    signal: AbortSignal,
  ): Promise<http.IncomingMessage> {
    const response = await open(
      forProxy(this.exchangeOf(request, bearer), this.options.proxy),
      signal,
    )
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
  private async openWithRenewal(
    request: Request,
    signal: AbortSignal,
  ): Promise<http.IncomingMessage> {
    const bearer = await this.options.token?.()
    const credential = bearer ?? this.options.tls?.().cert
    const response = await this.openOnce(request, bearer, signal)
    if (response.statusCode !== 401 || this.options.token === undefined) return response
    const renewed = await this.options.token(credential)
    if ((renewed ?? this.options.tls?.().cert) === credential) return response
    response.resume()
    return this.openOnce(request, renewed, signal)
  }

  /** Runs one call under its deadline, and reports the result to the log and to `observe`. */
  private async call<R extends { readonly status: number }>(
    verb: FinishedCall['verb'],
    request: Request,
    outer: AbortSignal,
    run: (deadline: Deadline) => Promise<R>,
  ): Promise<R> {
    const deadline = startDeadline(
      this.options.clock,
      request.timeoutMs ?? TIMEOUT_MS,
      `${verb} ${request.path}`,
      outer,
    )
    const began = this.options.clock.mono()
    let code = '<error>'
    try {
      const result = await run(deadline)
      code = String(result.status)
      if (verb !== 'WATCH' || result.status !== 200) deadline.end()
      return result
    } catch (error) {
      deadline.end()
      throw withCertificateHint(transportError(error, deadline.signal))
    } finally {
      const seconds = (this.options.clock.mono() - began) / 1000
      this.options.observe?.({ verb, template: pathTemplate(request.path), code, seconds })
      this.options.log.debug('API request', { verb, path: request.path, code, seconds })
    }
  }

  private async waitForRateLimit(signal: AbortSignal): Promise<void> {
    try {
      await this.bucket.wait(signal)
    } catch (error) {
      throw transportError(error, signal)
    }
  }

  /** `onHeaders` is called when the headers have arrived. */
  private async unary(
    request: Request,
    signal: AbortSignal,
    onHeaders?: () => void,
  ): Promise<Response> {
    const response = await this.openWithRenewal(request, signal)
    onHeaders?.()
    return {
      ...this.statusOf(response),
      body: decode(await readBody(response, request.maxBytes ?? MAX_BODY_BYTES, signal), response),
    }
  }

  private async sendWithResends(
    request: Request,
    resendMs: number,
    signal: AbortSignal,
  ): Promise<Response> {
    // The server may only be slow, so each attempt has more time than the one before.
    for (let waitMs = resendMs; ; waitMs *= 1.5) {
      const attempt = startDeadline(this.options.clock, waitMs, request.path, signal)
      try {
        return await this.unary(request, attempt.signal, () => attempt.lift())
      } catch (error) {
        if (signal.aborted || !attempt.signal.aborted) throw error
        this.options.log.debug('API server is not responding, retrying on a new connection', {
          path: request.path,
        })
        this.connections.dropPool()
      } finally {
        attempt.end()
      }
    }
  }

  private sendOnce(request: Request, signal: AbortSignal): Promise<Response> {
    return this.call(request.method, request, signal, (deadline) =>
      this.unary(request, deadline.signal),
    )
  }

  private async probe(request: Request, signal: AbortSignal): Promise<Response> {
    let status: number | undefined
    try {
      const response = await this.sendOnce(request, signal)
      status = response.status
      return response
    } finally {
      if (!signal.aborted && (status === undefined || status >= 500))
        void this.testPool(request, signal)
    }
  }

  /**
   * Sends a probe over every idle connection at once, which closes those to a server that fails it.
   * The next write would hang on one of them. Closing all would be worse, because their
   * replacements may reach that server too.
   */
  private async testPool(failed: Request, signal: AbortSignal): Promise<void> {
    if (this.testingPool) return
    const { connection: _dedicated, ...request } = failed
    this.testingPool = true
    await Promise.allSettled(
      Array.from({ length: this.connections.idle() }, () => this.sendOnce(request, signal)),
    )
    this.testingPool = false
  }

  private statusOf(response: http.IncomingMessage): Omit<Response, 'body'> {
    const retryAfterMs = parseRetryAfter(response.headers['retry-after'], this.options.clock.wall())
    const dateMs = parseHttpDate(response.headers.date)
    return {
      status: response.statusCode ?? 0,
      ...(dateMs === undefined ? {} : { dateMs }),
      ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    }
  }

  async send(request: Request, signal: AbortSignal): Promise<Response> {
    if (request.probe === true) return this.probe(request, signal)
    await this.waitForRateLimit(signal)
    const { resendMs } = this.options
    if (resendMs === undefined || request.method !== 'GET') return this.sendOnce(request, signal)
    return this.call('GET', { timeoutMs: RESEND_LIMIT_MS, ...request }, signal, (deadline) =>
      this.sendWithResends(request, resendMs, deadline.signal),
    )
  }

  watch(request: Request, signal: AbortSignal): Promise<WatchResponse> {
    return this.call<WatchResponse>('WATCH', request, signal, async (deadline) => {
      const response = await this.openWithRenewal(request, deadline.signal)
      if (response.statusCode !== 200) {
        const body = decode(await readBody(response, MAX_BODY_BYTES, deadline.signal), response)
        return { ...this.statusOf(response), body, events: noEvents() }
      }
      deadline.lift()
      const read = request.text === true ? textChunks : events
      return { ...this.statusOf(response), events: read(response, deadline) }
    })
  }

  close(): void {
    this.connections.dropPool()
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
    throw new TransportError(
      'BadAnswer',
      'the response has a JSON content type but is not valid JSON',
      error,
    )
  }
}

async function* events(response: http.IncomingMessage, deadline: Deadline): AsyncGenerator<Json> {
  try {
    for await (const line of lines(response, MAX_LINE)) {
      let event: Json
      try {
        event = parseJson(line)
      } catch (error) {
        throw new TransportError(
          'BadAnswer',
          'the watch returned a line that is not valid JSON',
          error,
        )
      }
      yield event
    }
  } catch (error) {
    throw transportError(error, deadline.signal)
  } finally {
    deadline.end()
  }
}

async function* textChunks(
  response: http.IncomingMessage,
  deadline: Deadline,
): AsyncGenerator<Json> {
  try {
    yield* response.setEncoding('utf8')
  } catch (error) {
    throw transportError(error, deadline.signal)
  } finally {
    deadline.end()
  }
}

async function* noEvents(): AsyncGenerator<Json> {}
