/** Routes requests to a server, directly or through an HTTP or SOCKS proxy. */
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
import tls from 'node:tls'
import type { Exchange } from './http-exchange.ts'
import { bareHostname, basicAuthorization, isSocks, portOfURL } from './proxy.ts'

const CONNECT_TIMEOUT_MS = 10_000

/**
 * Returns an agent for the server of `url`. The TLS settings in `options` apply to the server and,
 * if it uses TLS, to the proxy.
 */
export function createAgent(
  url: URL,
  proxy: URL | undefined,
  options: https.AgentOptions,
): http.Agent {
  const agent = url.protocol === 'https:' ? new https.Agent(options) : new http.Agent(options)
  if (proxy === undefined) return agent
  const createConnection = (
    _target: unknown,
    callback: (error: Error | null, socket?: net.Socket) => void,
  ): void => {
    connectThrough(proxy, url, options).then((socket) => callback(null, socket), callback)
  }
  // Not in the type declarations, but Node's agent creates each of its connections with this
  // method.
  return Object.assign(agent, { createConnection })
}

/**
 * Adapts a request that the proxy reads and forwards: it needs the whole URL and the proxy's
 * credentials. Others are not changed.
 */
export function forProxy(exchange: Exchange, proxy: URL | undefined): Exchange {
  const { url, headers } = exchange
  if (proxy === undefined || !forwards(proxy, url)) return exchange
  return {
    ...exchange,
    target: `${url.origin}${url.pathname}${url.search}`,
    headers: { ...headers, ...proxyAuthorization(proxy) },
  }
}

/** An HTTP proxy forwards plain requests itself. Everything else needs a tunnel. */
const forwards = (proxy: URL, url: URL): boolean => url.protocol === 'http:' && !isSocks(proxy)

async function connectThrough(
  proxy: URL,
  url: URL,
  options: https.AgentOptions,
): Promise<net.Socket> {
  // Loaded before the socket exists, so that none of its events is missed.
  const socks = isSocks(proxy) ? await import('./socks.ts') : undefined
  const address = { host: bareHostname(proxy.hostname), port: portOfURL(proxy) }
  const socket =
    proxy.protocol === 'https:'
      ? tls.connect({ ...tlsOptions(proxy, options), ...address })
      : net.connect(address)
  if (forwards(proxy, url)) return socket
  const giveUp = (): void => void socket.destroy(new Error(`proxy ${proxy.host} did not respond`))
  socket.setTimeout(CONNECT_TIMEOUT_MS, giveUp)
  try {
    await (socks
      ? socks.socksConnect(socket, proxy, url, CONNECT_TIMEOUT_MS)
      : httpConnect(socket, proxy, url))
    // From here on the deadline of the request applies.
    socket.setTimeout(0, giveUp)
    return url.protocol === 'https:' ? tls.connect({ ...tlsOptions(url, options), socket }) : socket
  } catch (error) {
    socket.destroy()
    throw error
  }
}

function tlsOptions(
  peer: URL,
  { secureContext, servername, rejectUnauthorized = true }: https.AgentOptions,
): tls.ConnectionOptions {
  const host = bareHostname(peer.hostname)
  // Server Name Indication does not allow IP addresses.
  return {
    secureContext,
    rejectUnauthorized,
    host,
    servername: servername ?? (net.isIP(host) === 0 ? host : ''),
  }
}

function httpConnect(socket: net.Socket, proxy: URL, url: URL): Promise<void> {
  const authority = `${url.hostname}:${portOfURL(url)}`
  const headers = { host: authority, ...proxyAuthorization(proxy) }
  return new Promise((resolve, reject) => {
    const request = http.request({
      createConnection: () => socket,
      method: 'CONNECT',
      path: authority,
      headers,
    })
    request.once('connect', ({ statusCode = 0, statusMessage = '' }) => {
      if (statusCode === 200) resolve()
      else
        reject(
          new Error(
            `proxy ${proxy.host} refused to connect to ${authority}: ` +
              `${statusCode} ${statusMessage}`,
          ),
        )
    })
    request.on('error', reject)
    request.end()
  })
}

const proxyAuthorization = (proxy: URL): Readonly<Record<string, string>> =>
  basicAuthorization('proxy-authorization', proxy)
