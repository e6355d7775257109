/** The release channels and the webhook, in memory. */
import type { Outside } from '../../../src/base/process.ts'
import { latestRelease } from './versions.ts'

export const CHANNEL = 'https://channels.example/channels/stable'
export const WEBHOOK = 'https://chat.example/hook'

export interface Notification {
  readonly event: string
  readonly plan: { readonly name: string }
  /** As an image tag. */
  readonly version: string
}

export const outsideWith = (
  published: readonly string[],
  notifications: Notification[],
): Outside => ({
  async get(url) {
    const release = offerOf(url.split('/').at(-1) ?? '', published)
    if (release === undefined)
      return { status: 404, statusLine: '404 Not Found', headers: {}, body: '' }
    const headers = { location: `https://releases.example/releases/tag/${release}` }
    return { status: 302, statusLine: '302 Found', headers, body: '' }
  },
  async post(_url, body) {
    notifications.push(body as unknown as Notification)
    return { status: 200, statusLine: '200 OK', headers: {}, body: '' }
  },
})

function offerOf(channel: string, published: readonly string[]): string | undefined {
  if (!channel.startsWith('v1.')) return published.at(-1)
  const ofMinor = published.filter((version) => version.startsWith(`${channel}.`))
  return ofMinor.length === 0 ? undefined : latestRelease(ofMinor)
}
