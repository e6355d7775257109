/**
 * The server's side of a release channel. It responds like rancher/channelserver: a channel
 * redirects to its release with 302 and a literal `+` in the Location, the collection is JSON, an
 * unknown channel is a JSON 404, and only GET is allowed.
 */
import type { Reply } from '../base/http-server.ts'

export interface ChannelServerOptions {
  /**
   * Release by channel name, e.g. `{ stable: 'v1.33.5+rke2r1' }`. An empty release is a channel
   * that has none yet: 404.
   */
  readonly channels: Readonly<Record<string, string>>
  /**
   * Beginning of a redirect's Location. Default `https://github.com/rancher/rke2/releases/tag/`.
   */
  readonly redirectBase?: string
}

const DEFAULT_REDIRECT_BASE = 'https://github.com/rancher/rke2/releases/tag/'
export const CHANNELS_PATH = '/v1-release/channels'

/**
 * Returns the response to one request. `base` is the server's own address, for the links in the
 * response.
 */
export function answerChannel(
  options: ChannelServerOptions,
  base: string,
  method: string,
  path: string,
): Reply {
  const collection = `${base}${CHANNELS_PATH}`
  if (method !== 'GET')
    return failure(405, 'MethodNotAllowed', `${method} is not supported`, collection)
  const name = channelNamedIn(path)
  if (name === undefined) return failure(404, 'NotFound', 'not found', collection)
  if (name === '') return list(options.channels, collection)
  const version = Object.hasOwn(options.channels, name) ? options.channels[name] : undefined
  if (version === undefined || version === '')
    return failure(404, 'NotFound', 'channel not found', collection)
  const location = (options.redirectBase ?? DEFAULT_REDIRECT_BASE) + version
  return {
    status: 302,
    headers: { location, 'content-type': 'text/html; charset=utf-8' },
    body: `<a href="${location}">Found</a>.\n\n`,
  }
}

/** Empty for the collection, and undefined for any other path. */
export function channelNamedIn(path: string): string | undefined {
  const [first, second, name = '', ...rest] = path.split('?')[0]!.split('/').filter(Boolean)
  const isChannel = first === 'v1-release' && (second === 'channels' || second === 'channel')
  return isChannel && rest.length === 0 ? name : undefined
}

function list(channels: Readonly<Record<string, string>>, collection: string): Reply {
  const data = Object.entries(channels).map(([name, latest]) => ({
    id: name,
    type: 'channel',
    links: { self: `${collection}/${name}` },
    name,
    // As in rancher/channelserver, a channel without a release has no `latest` key.
    ...(latest === '' ? {} : { latest }),
  }))
  return json(200, {
    type: 'collection',
    links: { self: collection },
    actions: {},
    resourceType: 'channels',
    data,
  })
}

export function failure(status: number, code: string, message: string, collection: string): Reply {
  return json(status, { type: 'error', links: { self: collection }, status, code, message })
}

function json(status: number, value: unknown): Reply {
  return { status, headers: { 'content-type': 'application/json' }, body: JSON.stringify(value) }
}
