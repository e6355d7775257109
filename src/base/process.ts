import type { Clock } from './clock.ts'
import type { Json } from './json.ts'
import type { Log } from './log.ts'

/** A request to the Kubernetes API, independent of how it is transported. */
export interface Request {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Absolute path without query, e.g. `/api/v1/nodes/a`. */
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  readonly body?: Json
  /** Content type of the body. Default `application/json`; patches set their own. */
  readonly contentType?: string
  /** Accept header. Default `application/json`. */
  readonly accept?: string
  /**
   * Timeout for the whole response (for a watch: for its headers), in milliseconds. Default: 30
   * seconds.
   */
  readonly timeoutMs?: number
  /**
   * A longer response fails with `TooLong`, and the rest of it is not read. Default: the
   * transport's limit.
   */
  readonly maxBytes?: number
  /**
   * Requests with the same object here use one connection, one after the other, and so reach the
   * same API server. The connection is replaced when a request on it is aborted, times out, or gets
   * 429 or 5xx. Default: any connection of the pool.
   */
  readonly connection?: object
  /**
   * The request is a small GET that tests its connection. It is not rate limited. When it fails,
   * the pool's idle connections are tested too.
   */
  readonly probe?: boolean
  /** For `Transport.watch`: the response is plain text, and its events are chunks of it. */
  readonly text?: boolean
}

export interface Response {
  readonly status: number
  /** The Retry-After header of a 429 or 503, in milliseconds. */
  readonly retryAfterMs?: number
  /** The Date header, in milliseconds since the epoch. */
  readonly dateMs?: number
  /**
   * Read-only, because the in-memory transport returns the objects it stores. A string when the
   * response is not JSON, such as a pod's log.
   */
  readonly body: Json
}

/**
 * An open watch. `events` yields decoded JSON values and ends when the server
 * closes the stream; it throws when the stream breaks or a line is not JSON.
 */
export interface WatchResponse {
  readonly status: number
  readonly retryAfterMs?: number
  readonly dateMs?: number
  /** The decoded error body; set when `status` is not 200. */
  readonly body?: Json
  readonly events: AsyncIterable<Json>
}

/**
 * Connects a process to the API server. A response with any status code resolves. Both calls
 * reject, with a `TransportError`, only when there is no usable response (connection refused or
 * lost, deadline passed, aborted).
 */
export interface Transport {
  send(request: Request, signal: AbortSignal): Promise<Response>
  watch(request: Request, signal: AbortSignal): Promise<WatchResponse>
}

/**
 * A response from outside the cluster (release channels, webhooks). Redirects are not followed;
 * bodies are cut at 64 KiB.
 */
export interface OutsideResponse {
  readonly status: number
  /** The status line as received, e.g. `HTTP/1.1 502 Bad Gateway`. */
  readonly statusLine: string
  /** By lower-case name; only the first of repeated headers. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

/**
 * HTTP(S) outside the cluster. Rejects with a `TransportError` when there is no response within
 * `timeoutMs`.
 */
export interface Outside {
  /** `ca`: PEM certificates to trust for this request, in addition to the system's. */
  get(
    url: string,
    headers: Readonly<Record<string, string>>,
    timeoutMs: number,
    signal: AbortSignal,
    ca?: string,
  ): Promise<OutsideResponse>
  /**
   * Sends the request once. A caller that sends it again must expect that the first one may have
   * arrived.
   */
  post(url: string, body: Json, timeoutMs: number, signal: AbortSignal): Promise<OutsideResponse>
}

/** The external dependencies of a controller, a simulated machine or a CLI command. */
export interface Process {
  /** Unique among the processes of a cluster; the holder identity in the Lease. */
  readonly name: string
  readonly clock: Clock
  /** Uniform in [0, 1). */
  readonly random: () => number
  readonly transport: Transport
  readonly outside: Outside
  readonly log: Log
}
