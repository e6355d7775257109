/** Replaces the public release channels for the demo's cluster, which has releases of its own. */
import * as z from 'zod'
import { answerChannel } from '../api/releases/channel-protocol.ts'
import type { Outside, Transport } from '../base/process.ts'

/** Where the simulated API server lists the release of each channel. */
export const SIMULATED_CHANNELS_PATH = '/sandbox/channels'
const PUBLIC_CHANNELS = /^https:\/\/update\.(?:rke2|k3s)\.io\//

const channelsSchema = z.record(z.string(), z.string())

/** By the kubeconfig, because a variable would stay in effect after a switch to a real cluster. */
export const isSimulatedCluster = (context: string | undefined, server: string): boolean =>
  context === 'sandbox' && /^http:\/\/127\.0\.0\.1:\d+\/?$/.test(server)

/** Other addresses are not affected, and neither is a cluster that lists no channels. */
export function withSimulatedChannels(outside: Outside, cluster: Transport): Outside {
  return {
    ...outside,
    async get(...request) {
      const [url, , , signal] = request
      if (!PUBLIC_CHANNELS.test(url)) return outside.get(...request)
      const listed = await cluster.send({ method: 'GET', path: SIMULATED_CHANNELS_PATH }, signal)
      if (listed.status !== 200) return outside.get(...request)
      const answer = answerChannel(channelsSchema.parse(listed.body), 'GET', new URL(url).pathname)
      return { ...answer, statusLine: `HTTP/1.1 ${answer.status}` }
    },
  }
}
