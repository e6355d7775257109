/**
 * The server's side of a release channel. It responds like rancher/channelserver: a channel
 * redirects to its release with 302 and a literal `+` in the Location, the collection is JSON, an
 * unknown channel is a JSON 404, and only GET is allowed.
 */
import type { Reply } from '../../base/http-server.ts'

/** The release of each channel. An empty one is a channel that has none yet: 404. */
export type Channels = Readonly<Record<string, string>>

export const CHANNELS_PATH = '/v1-release/channels'
const links = { self: CHANNELS_PATH }

export function answerChannel(channels: Channels, method: string, path: string): Reply {
  if (method !== 'GET') return failure(405, 'MethodNotAllowed', `${method} is not supported`)
  const name = channelNamedIn(path)
  if (name === undefined) return failure(404, 'NotFound', 'not found')
  if (name === '') return list(channels)
  const version = Object.hasOwn(channels, name) ? channels[name] : undefined
  if (version === undefined || version === '') return failure(404, 'NotFound', 'channel not found')
  const project = version.includes('k3s') ? 'k3s-io/k3s' : 'rancher/rke2'
  const location = `https://github.com/${project}/releases/tag/${version}`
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

function list(channels: Channels): Reply {
  const data = Object.entries(channels).map(([name, latest]) => ({
    id: name,
    type: 'channel',
    links: { self: `${CHANNELS_PATH}/${name}` },
    name,
    // As in rancher/channelserver, a channel without a release has no `latest` key.
    ...(latest === '' ? {} : { latest }),
  }))
  return json(200, { type: 'collection', links, actions: {}, resourceType: 'channels', data })
}

export function failure(status: number, code: string, message: string): Reply {
  return json(status, { type: 'error', links, status, code, message })
}

function json(status: number, value: unknown): Reply {
  return { status, headers: { 'content-type': 'application/json' }, body: JSON.stringify(value) }
}
