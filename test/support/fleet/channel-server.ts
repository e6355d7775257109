/** A release channel server with fixed releases, which records its requests. */
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import {
  answerChannel,
  type Channels,
  CHANNELS_PATH,
} from '../../../src/api/releases/channel-protocol.ts'

export interface ChannelRequest {
  readonly method: string
  readonly path: string
  /** The cluster's ID, from `X-SUC-Cluster-ID`; empty if not sent. */
  readonly clusterID: string
  /** The client's current version, from `X-SUC-Latest-Version`; empty if not sent. */
  readonly latestVersion: string
}

export interface ChannelServer {
  /** Base URL of all channels, e.g. `http://127.0.0.1:41234/v1-release/channels`. */
  readonly url: string
  /** All requests so far, in order. */
  readonly requests: readonly ChannelRequest[]
  /** Points a channel to another release. */
  set(channel: string, version: string): void
  close(): Promise<void>
}

/** Starts the server on a free port of the loopback interface. */
export async function startChannelServer(options: {
  readonly channels: Channels
}): Promise<ChannelServer> {
  const channels: Record<string, string> = { ...options.channels }
  const requests: ChannelRequest[] = []
  const server = createServer((request, response) => {
    const method = request.method ?? 'GET'
    const path = request.url ?? '/'
    requests.push({
      method,
      path,
      clusterID: header(request, 'x-suc-cluster-id'),
      latestVersion: header(request, 'x-suc-latest-version'),
    })
    const answer = answerChannel(channels, method, path)
    response
      .writeHead(answer.status, answer.headers)
      .end(method === 'HEAD' ? undefined : answer.body)
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject)
    server.listen(0, '127.0.0.1', resolve)
  })
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return {
    url: `${base}${CHANNELS_PATH}`,
    requests,
    set(channel, version) {
      channels[channel] = version
    },
    async close() {
      server.closeAllConnections()
      await new Promise<void>((resolve) => server.close(() => resolve()))
    },
  }
}

function header(request: IncomingMessage, name: string): string {
  const value = request.headers[name]
  return typeof value === 'string' ? value : ''
}
