/** `drover channel`: serves a ring of clusters as a release channel. It only reads their Plans. */
import { whenAborted } from '../../base/abort.ts'
import { serveHttp } from '../../base/http-server.ts'
import { pinoLog } from '../../base/pino-log.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { countOf } from '../../cli/flag-values.ts'
import { channelMetrics } from '../../observability/channel-metrics.ts'
import { createHealth } from '../../observability/health.ts'
import { serveObservability } from '../../observability/server.ts'
import { openFleet } from '../../inspect/fleet/open-fleet.ts'
import { ringChannel } from './channel.ts'
import type { ChannelFlag } from './definition.ts'

/** The first reads may wait for credential plugins. */
const STUCK_MS = 600_000

/** Runs until the signal aborts, then returns exit code 0. */
export async function run(line: CommandLine<ChannelFlag>, signal: AbortSignal): Promise<number> {
  const { listen = '127.0.0.1:8080', 'metrics-address': metricsAddress } = line.values
  const fleet = openFleet(line, signal)
  const size = fleet.members.length
  const tolerate = countOf('tolerate', line.values['tolerate'] ?? '0', size - 1)
  // A kubeconfig that names no cluster is a mistake, not an outage.
  if (fleet.isCurrentContext) await fleet.members[0]?.connect()
  const log = pinoLog({ debug: fleet.settings.debug })
  // Readiness does not depend on the clusters: followers must get the 503 and its header.
  const health = createHealth(() => fleet.clock.mono(), STUCK_MS, ['the first read of the ring'])
  const channel = ringChannel(fleet, { tolerate, log, onJudged: health.heartbeat }, signal)
  const metrics = channelMetrics(() => channel.ring())
  const servers = [
    await serveHttp(listen, ({ method = 'GET', url = '/', headers }) => {
      const reply = channel.answer(method, url, String(headers['x-suc-latest-version'] ?? ''))
      metrics.responded(reply.status)
      return reply
    }),
    ...(metricsAddress ? [await serveObservability(metricsAddress, health, metrics)] : []),
  ]
  log.info('serving the release channel', {
    port: servers[0]?.port,
    metricsPort: servers[1]?.port,
    clusters: size,
  })
  void channel.ready.then(() => health.ready('the first read of the ring', true))
  await whenAborted(signal)
  for (const server of servers) await server.close()
  return 0
}
