import http from 'node:http'
import https from 'node:https'
import type { Clock } from '../../base/clock.ts'
import { codeOf, messageOf, TransportError } from '../../base/errors.ts'
import { linkedController } from '../../base/abort.ts'

export interface Exchange {
  readonly url: URL
  readonly method: string
  /** A list is sent as one header line per value. */
  readonly headers: Readonly<Record<string, string | string[]>>
  readonly body?: string
  readonly agent: http.Agent
  /** The request target, if it is not the URL's path: a proxy needs the absolute form. */
  readonly target?: string
  /**
   * Send the request once more when the server turns out to have closed a kept-alive connection.
   * Default false.
   */
  readonly replay?: boolean
}

const TCP_KEEP_ALIVE_MS = 30_000
const CLOSED_WHILE_IDLE = new Set(['ECONNRESET', 'EPIPE'])
/**
 * Errors after the connection was, or may have been, established: the server may have acted on the
 * request.
 */
const LOST = new Set([
  'ECONNRESET',
  'EPIPE',
  'ECONNABORTED',
  'ERR_STREAM_PREMATURE_CLOSE',
  'HPE_INVALID_EOF_STATE',
])

/**
 * Sends the request and resolves when the response headers have arrived. Rejects with a
 * `TransportError`. The signal also aborts the body.
 */
export async function open(exchange: Exchange, signal: AbortSignal): Promise<http.IncomingMessage> {
  for (let attempt = 1; ; attempt += 1) {
    let request: http.ClientRequest | undefined
    try {
      return await new Promise<http.IncomingMessage>((resolve, reject) => {
        const { url, method, headers, body, agent } = exchange
        const secure = url.protocol === 'https:'
        const path = exchange.target === undefined ? {} : { path: exchange.target }
        request = (secure ? https : http).request(url, { method, headers, agent, signal, ...path })
        request.on('socket', (socket) => socket.setKeepAlive(true, TCP_KEEP_ALIVE_MS))
        request.on('response', (response) => {
          // The reader of the body gets the error as well. Without any listener it would end the
          // process.
          response.on('error', () => {})
          resolve(response)
        })
        request.on('error', reject)
        // With a string, Node.js would encode the headers as UTF-8 too, but only in requests that
        // have a body.
        request.end(body === undefined ? undefined : Buffer.from(body))
      })
    } catch (error) {
      // Only a reused connection can have been closed while idle. When a new connection is reset,
      // there is another cause.
      const stale = request?.reusedSocket === true && CLOSED_WHILE_IDLE.has(codeOf(error))
      if (exchange.replay === true && stale && attempt === 1 && !signal.aborted) continue
      throw transportError(error, signal)
    }
  }
}

/**
 * Reads the whole body. More than `maxBytes` is an error; with `cut`, the rest is dropped and the
 * connection closed instead.
 */
export async function readBody(
  response: http.IncomingMessage,
  maxBytes: number,
  signal: AbortSignal,
  cut = false,
): Promise<Buffer> {
  const chunks: Buffer[] = []
  let length = 0
  try {
    for await (const chunk of response) {
      const bytes = chunk as Buffer
      chunks.push(bytes)
      length += bytes.length
      if (length <= maxBytes) continue
      if (!cut) throw new TransportError('TooLong', `the response is larger than ${maxBytes} bytes`)
      break
    }
  } catch (error) {
    throw transportError(error, signal)
  }
  return Buffer.concat(chunks).subarray(0, maxBytes)
}

/**
 * Converts any error to a `TransportError`. When the signal was aborted with a `TransportError` as
 * its reason (a deadline), returns that.
 */
export function transportError(error: unknown, signal: AbortSignal): TransportError {
  if (error instanceof TransportError) return error
  if (signal.aborted) {
    const reason: unknown = signal.reason
    return reason instanceof TransportError
      ? reason
      : new TransportError('Aborted', 'the request was aborted', reason)
  }
  const code = codeOf(error)
  // The response is not HTTP.
  if (code.startsWith('HPE_') && !LOST.has(code))
    return new TransportError('BadAnswer', messageOf(error), error)
  return new TransportError(
    LOST.has(code) ? 'ConnectionLost' : 'ConnectionFailed',
    describe(error, code),
    error,
  )
}

/** Node's message is empty when all addresses of a host refused the connection. */
function describe(error: unknown, code: string): string {
  const message = messageOf(error)
  return message === '' ? code : message
}

export interface Deadline {
  /** Aborts when the deadline passes or the outer signal aborts. */
  readonly signal: AbortSignal
  /** Cancels the deadline; the outer signal still aborts. */
  lift(): void
  /** Cancels the deadline and stops listening to the outer signal. */
  end(): void
}

/**
 * Starts a deadline on `clock`. When it passes, the signal aborts with a `TransportError` with code
 * `Timeout`.
 */
export function startDeadline(
  clock: Clock,
  ms: number,
  what: string,
  outer: AbortSignal,
): Deadline {
  const { controller, unlink } = linkedController(outer)
  const timer = new AbortController()
  clock.sleep(ms, timer.signal).then(
    () => controller.abort(new TransportError('Timeout', `${what}: no response within ${ms} ms`)),
    () => {},
  )
  // With a reason, because Node otherwise creates an error with a stack trace for each request.
  const lift = (): void => timer.abort('lifted')
  return {
    signal: controller.signal,
    lift,
    end() {
      lift()
      unlink()
    },
  }
}
