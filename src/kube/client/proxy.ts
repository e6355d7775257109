/** Chooses the proxy for a URL. */
import net from 'node:net'
import { TransportError } from '../../base/errors.ts'

/** Environment variables by name. */
export type Env = Readonly<Record<string, string | undefined>>

const SCHEMES = ['http:', 'https:', 'socks5:', 'socks5h:']

export const PROXY_URL_RULE = 'must be a URL with the scheme http, https or socks5'

/**
 * Returns the proxy for a URL according to HTTPS_PROXY, HTTP_PROXY and NO_PROXY (or lower case), by
 * the rules of Go's `net/http`, which SUC follows: loopback is never proxied; NO_PROXY lists `*`,
 * names (with their subdomains), `.names` (subdomains only), addresses and CIDRs, with an optional
 * port. Throws a TransportError if the proxy's URL is invalid.
 */
export function proxyFor(url: URL, env: Env): URL | undefined {
  const variable = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY'
  const value = envValue(env, variable)
  const host = bareHostname(url.hostname)
  if (value === '' || isLoopback(host)) return undefined
  const port = String(portOfURL(url))
  if (
    envValue(env, 'NO_PROXY')
      .split(',')
      .some((entry) => exempts(entry.trim().toLowerCase(), host, port))
  )
    return undefined
  const proxy = /^[a-z][a-z0-9+.-]*:\/\//i.test(value) ? value : `http://${value}`
  // The value is not quoted, because it may contain a password.
  if (!isProxyURL(proxy))
    throw new TransportError('ConnectionFailed', `invalid proxy: ${variable} ${PROXY_URL_RULE}`)
  return new URL(proxy)
}

export function isProxyURL(text: string): boolean {
  if (!URL.canParse(text)) return false
  const { protocol, hostname } = new URL(text)
  return SCHEMES.includes(protocol) && hostname !== ''
}

export const isSocks = (proxy: URL): boolean => proxy.protocol.startsWith('socks')

export function portOfURL(url: URL): number {
  if (url.port !== '') return Number(url.port)
  if (isSocks(url)) return 1080
  return url.protocol === 'https:' ? 443 : 80
}

/** An empty variable counts as not set, so it does not hide the one in lower case. */
const envValue = (env: Env, name: string): string =>
  env[name]?.trim() || env[name.toLowerCase()]?.trim() || ''
/** A URL's host name without the brackets of an IPv6 address. */
export const bareHostname = (hostname: string): string =>
  hostname.toLowerCase().replace(/^\[|\]$/g, '')
const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || (net.isIPv4(host) && host.startsWith('127.'))

function exempts(entry: string, host: string, port: string): boolean {
  if (entry === '') return false
  if (entry === '*') return true
  if (entry.includes('/')) return inRange(entry, host)
  if (net.isIP(bareHostname(entry)) !== 0) return bareHostname(entry) === host
  const [, name = entry, onlyPort] = /^(.*?):(\d+)$/.exec(entry) ?? []
  if (onlyPort !== undefined && onlyPort !== port) return false
  const plain = bareHostname(name).replace(/^\*(?=\.)/, '')
  return plain.startsWith('.') ? host.endsWith(plain) : host === plain || host.endsWith(`.${plain}`)
}

function inRange(cidr: string, host: string): boolean {
  const [address = '', bits = ''] = cidr.split('/')
  const family = net.isIP(host)
  if (family === 0 || net.isIP(address) !== family || !/^\d{1,3}$/.test(bits)) return false
  const type = family === 6 ? 'ipv6' : 'ipv4'
  const list = new net.BlockList()
  try {
    list.addSubnet(address, Number(bits), type)
  } catch {
    return false
  }
  return list.check(host, type)
}

/** The user and password of a URL as a Basic authorization header with the given name. */
export function basicAuthorization(header: string, url: URL): Readonly<Record<string, string>> {
  if (url.username === '') return {}
  const credentials = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`
  return { [header]: `Basic ${Buffer.from(credentials).toString('base64')}` }
}
