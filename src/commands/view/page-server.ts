/** Serves the page of `drover view`, to browsers on this machine only. */
import { createHash } from 'node:crypto'
import { readShippedFile } from '../../base/executable.ts'
import { type Reply, serveHttp, textReply } from '../../base/http-server.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import type { Follower } from '../../inspect/view/follow.ts'
import { createRowOrder } from '../../inspect/view/row-order.ts'
import type { View } from '../../inspect/view/view.ts'
import { pageViewOf } from './page-view.ts'

export interface PageServer {
  readonly url: string
  close(): Promise<void>
}

/** What a path leads to: page.html, perhaps with another script, or data. */
export type Site = (
  path: string,
) => { readonly script?: string } | { readonly json: unknown; readonly age?: number } | undefined

const rowOrders = new WeakMap<Follower, (view: View) => View>()

function withStillRows(follower: Follower): View {
  const inStillOrder = rowOrders.get(follower) ?? createRowOrder()
  rowOrders.set(follower, inStillOrder)
  return inStillOrder(follower.view())
}

/** A cluster's page at `/`, what it draws at `/page.json`, and the view for scripts at `/view.json`. */
export function viewRoute(path: string, followerOf: () => Follower): ReturnType<Site> {
  if (path !== '/view.json' && path !== '/page.json') return path === '/' ? {} : undefined
  const follower = followerOf()
  const json = path === '/view.json' ? follower.view() : pageViewOf(withStillRows(follower))
  return { json, age: Math.floor(follower.silentMs() / 1000) }
}

/**
 * @param port 0 for any free port
 * @throws DroverError `AddressUnavailable` when the port cannot be listened on
 */
export async function servePage(shown: Follower | Site, port: number): Promise<PageServer> {
  const site: Site = typeof shown === 'function' ? shown : (path) => viewRoute(path, () => shown)
  const page = readShippedFile('page.html', import.meta.url)
  const server = await serveHttp(
    `127.0.0.1:${port}`,
    ({ method, url = '/', headers: { host = '' } }) => {
      const { headers, ...reply } =
        refusalOf(method, host) ?? route(site(url.split('?')[0] ?? ''), page)
      return { ...reply, headers: { ...securityHeaders(page), ...headers } }
    },
    'Choose another port with --port',
  )
  return { url: `http://127.0.0.1:${server.port}/`, close: () => server.close() }
}

function refusalOf(method: string | undefined, host: string): Reply | undefined {
  // Guards against DNS rebinding: a website can point its own name at this machine, and its scripts
  // could then read the view. The browser sends that name as Host. Any port is accepted, because
  // the page may be opened through a forwarded port.
  if (!/^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/i.test(host))
    return textReply(
      403,
      'Host not allowed. Open this page at http://localhost:PORT or http://127.0.0.1:PORT.',
    )
  return method === 'GET' ? undefined : textReply(405, 'Only GET is allowed.', { allow: 'GET' })
}

/** A browser obeys characters that reverse the text, even in a command that is copied. */
export const textOnPage = (text: string): string => text.replace(/[^\n]+/g, stripControlCharacters)

const forPage = (_key: string, value: unknown): unknown =>
  typeof value === 'string' ? textOnPage(value) : value

function route(found: ReturnType<Site>, page: string): Reply {
  if (found === undefined) return textReply(404, 'Not found. The page is at /.')
  if ('json' in found) {
    const headers = { 'content-type': 'application/json; charset=utf-8', age: `${found.age ?? 0}` }
    return { status: 200, headers, body: JSON.stringify(found.json, forPage) }
  }
  const { script } = found
  const body = script
    ? page.replace(/<script>.*<\/script>/s, () => `<script>${script}</script>`)
    : page
  const headers = { ...securityHeaders(body), 'content-type': 'text/html; charset=utf-8' }
  return { status: 200, headers, body }
}

/**
 * The page may run its own script and style, and send requests to its own server. It may not load
 * anything else, or create elements from strings.
 */
function securityHeaders(page: string): Readonly<Record<string, string>> {
  const hashOf = (tag: string): string => {
    const text = new RegExp(`<${tag}>(.*?)</${tag}>`, 's').exec(page)?.[1] ?? ''
    return `'sha256-${createHash('sha256').update(text).digest('base64')}'`
  }
  return {
    'content-security-policy': [
      "default-src 'none'",
      `script-src ${hashOf('script')}`,
      `style-src ${hashOf('style')}`,
      "connect-src 'self'",
      'img-src data:',
      "base-uri 'none'",
      "form-action 'none'",
      "frame-ancestors 'none'",
      "require-trusted-types-for 'script'",
      "trusted-types 'none'",
    ].join('; '),
    'cross-origin-resource-policy': 'same-origin',
    'x-content-type-options': 'nosniff',
    'referrer-policy': 'no-referrer',
    'cache-control': 'no-store',
  }
}
