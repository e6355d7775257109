import type http from 'node:http'
import type https from 'node:https'
import type { Clock } from '../../base/clock.ts'
import { messageOf, TransportError } from '../../base/errors.ts'
import type { Log } from '../../base/log.ts'
import type { Outside, OutsideResponse } from '../../base/process.ts'
import { type Exchange, open, readBody, startDeadline, transportError } from './http-exchange.ts'
import { type Env, proxyFor } from './proxy.ts'
import { createAgent, forProxy } from './route.ts'
import {
  certificatesIn,
  loadTrust,
  secureContextOf,
  fingerprintFiles,
  type Trust,
} from './trust.ts'

const MAX_BODY_BYTES = 64 * 1024
/** How often the files with trusted certificates are checked for changes. */
const TRUST_CHECK_MS = 60_000
/** Maximum number of cached sets of additional authorities. */
const MAX_EXTRA = 16

export interface OutsideOptions {
  readonly clock: Clock
  readonly log: Log
  /** Contains the variables for proxies and certificates. */
  readonly env: Env
  /** Default `drover`. */
  readonly userAgent?: string
}

interface Trusted {
  readonly trust: Trust
  readonly tls: https.AgentOptions
  readonly stamp: string
  checkedAt: number
  /** TLS options with additional authorities, by their PEM text. */
  readonly with: Map<string, https.AgentOptions>
}

/**
 * HTTP(S) outside the cluster, with the proxies and certificate authorities that the environment
 * names.
 */
export function createOutside({ clock, log, env, userAgent = 'drover' }: OutsideOptions): Outside {
  let trusted: Trusted | undefined

  async function currentTrust(): Promise<Trusted> {
    if (trusted !== undefined) {
      if (clock.mono() - trusted.checkedAt < TRUST_CHECK_MS) return trusted
      trusted.checkedAt = clock.mono()
      if ((await fingerprintFiles(trusted.trust.files)) === trusted.stamp) return trusted
    }
    const trust = await loadTrust(env)
    if (trust.problems.length > 0)
      log.warn('cannot read some CA certificates', { problems: trust.problems })
    // Created once, because reading all root certificates for each connection would take longer
    // than the request.
    const tls = { secureContext: secureContextOf({ ca: [...trust.certificates] }) }
    return (trusted = {
      trust,
      tls,
      stamp: await fingerprintFiles(trust.files),
      checkedAt: clock.mono(),
      with: new Map(),
    })
  }

  async function tlsOptions(ca: string | undefined): Promise<https.AgentOptions> {
    const now = await currentTrust()
    if (ca === undefined) return now.tls
    let tls = now.with.get(ca)
    if (tls !== undefined) return tls
    const found = certificatesIn(ca)
    if (found === undefined)
      throw new TransportError(
        'ConnectionFailed',
        'the CA bundle does not contain valid PEM certificates',
      )
    tls = { secureContext: secureContextOf({ ca: [...now.trust.certificates, ...found] }) }
    if (now.with.size >= MAX_EXTRA) now.with.clear()
    now.with.set(ca, tls)
    return tls
  }

  async function exchangeFor(
    url: URL,
    { method, headers, ca, ...content }: Message,
  ): Promise<Exchange> {
    const proxy = proxyFor(url, env)
    const tls =
      url.protocol === 'https:' || proxy?.protocol === 'https:' ? await tlsOptions(ca) : {}
    const agent = createAgent(url, proxy, tls)
    return forProxy(
      { ...content, url, method, headers: { 'user-agent': userAgent, ...headers }, agent },
      proxy,
    )
  }

  async function exchange(
    address: string,
    message: Message,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<OutsideResponse> {
    const url = parseUrl(address)
    const deadline = startDeadline(
      clock,
      timeoutMs,
      `${message.method} ${url.origin}${url.pathname}`,
      signal,
    )
    try {
      const response = await open(await exchangeFor(url, message), deadline.signal)
      const body = await readBody(response, MAX_BODY_BYTES, deadline.signal, true)
      return responseOf(response, body.toString('utf8'))
    } catch (error) {
      throw transportError(error, deadline.signal)
    } finally {
      deadline.end()
    }
  }

  return {
    get: (address, headers, timeoutMs, signal, ca) =>
      exchange(
        address,
        { method: 'GET', headers, ...(ca === undefined ? {} : { ca }) },
        timeoutMs,
        signal,
      ),
    post(address, json, timeoutMs, signal) {
      const body = JSON.stringify(json)
      const headers = {
        'content-type': 'application/json',
        'content-length': String(Buffer.byteLength(body)),
      }
      return exchange(address, { method: 'POST', headers, body }, timeoutMs, signal)
    },
  }
}

type Message = Pick<Exchange, 'method' | 'headers' | 'body'> & { readonly ca?: string }

function parseUrl(address: string): URL {
  let url: URL
  try {
    url = new URL(address)
  } catch (error) {
    throw new TransportError(
      'ConnectionFailed',
      `${JSON.stringify(address)} is not a valid URL: ${messageOf(error)}`,
      error,
    )
  }
  if (url.protocol === 'http:' || url.protocol === 'https:') return url
  throw new TransportError(
    'ConnectionFailed',
    `unsupported protocol scheme ${JSON.stringify(url.protocol.replace(/:$/, ''))}`,
  )
}

function responseOf(response: http.IncomingMessage, body: string): OutsideResponse {
  const headers: Record<string, string> = {}
  for (const [name, values] of Object.entries(response.headersDistinct)) {
    if (values?.[0] !== undefined) headers[name] = values[0]
  }
  const status = response.statusCode ?? 0
  const statusLine =
    `HTTP/${response.httpVersion} ${status} ${response.statusMessage ?? ''}`.trimEnd()
  return { status, statusLine, headers, body }
}
