/** A release channel and a webhook on the bridge. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { answerChannel, type Channels } from '../../../src/api/releases/channel-protocol.ts'
import { BRIDGE_ADDRESS } from '../nodes/layout.ts'
import type { RealCluster } from './cluster.ts'
import type { RealRelease } from './releases.ts'

const PORT = 8080
export const ORIGIN = `http://${BRIDGE_ADDRESS}:${PORT}`

/** Replaces the channel's release. */
export type Offer = (release: RealRelease) => void

/** Offers the release as `stable` and accepts every POST, until the scenario ends. */
export async function serveChannel(
  { signal }: RealCluster,
  first: RealRelease,
  others: Channels = {},
): Promise<Offer> {
  let { version } = first
  const server = createServer(({ method = '', url = '' }, response) => {
    const { status, headers } =
      method === 'POST'
        ? { status: 200, headers: {} }
        : answerChannel({ ...others, stable: version }, method, url)
    response.writeHead(status, { ...headers, connection: 'close' }).end()
  })
  await once(server.listen({ host: BRIDGE_ADDRESS, port: PORT, signal }), 'listening')
  return (release) => {
    version = release.version
  }
}
