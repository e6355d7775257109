/** Serves plain HTTP, with limits on time, size and connections. */
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { DroverError, messageOf } from './errors.ts'

export interface Reply {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

export const textReply = (status: number, text: string, headers: Reply['headers'] = {}): Reply => ({
  status,
  headers: { 'content-type': 'text/plain; charset=utf-8', ...headers },
  body: `${text}\n`,
})

export interface HttpServer {
  /** The port listened on, for when port 0 was requested. */
  readonly port: number
  close(): Promise<void>
}

/** For requests without a body. A client that stalls must not keep a socket open forever. */
const LIMITS = {
  headersTimeout: 10_000,
  requestTimeout: 10_000,
  connectionsCheckingInterval: 2_000,
  keepAliveTimeout: 60_000,
  maxHeaderSize: 16_384,
}
const MAX_CONNECTIONS = 4_096

/**
 * @param address `host:port`, `[v6]:port`, or `:port` for all interfaces
 * @param hint what to do if the address is taken
 * @throws DroverError `BadAddress` when the address is invalid, `AddressUnavailable` when it cannot
 *   be listened on
 */
export async function serveHttp(
  address: string,
  respond: (request: IncomingMessage) => Reply | Promise<Reply>,
  hint?: string,
): Promise<HttpServer> {
  const { host, port } = parseAddress(address)
  const server = createServer(LIMITS, (request, response) => {
    void Promise.resolve(request)
      .then(respond)
      .catch((error: unknown) => textReply(500, messageOf(error)))
      .then(({ status, headers, body }) =>
        response
          .writeHead(status, { ...headers, 'content-length': Buffer.byteLength(body) })
          .end(body),
      )
      .catch(() => response.destroy())
  })
  server.maxConnections = MAX_CONNECTIONS
  server.timeout = LIMITS.keepAliveTimeout
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) => {
      reject(
        new DroverError('AddressUnavailable', `cannot listen on ${address}: ${messageOf(cause)}`, {
          retry: 'never',
          cause,
          hint,
        }),
      )
    })
    server.listen(port, host, resolve)
  })
  server.on('error', () => {})
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}

function parseAddress(address: string): { host: string | undefined; port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(address)
  const port = Number(match?.[3])
  if (match === null || port > 65_535) {
    throw new DroverError(
      'BadAddress',
      `invalid listen address ${JSON.stringify(address)}: must be host:port or :port`,
      { retry: 'never' },
    )
  }
  return { host: match[1] ?? (match[2] === '' ? undefined : match[2]), port }
}
