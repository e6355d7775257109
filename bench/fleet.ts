/** Measures `drover status` and `drover channel` over many clusters, each with its own TLS connection. */
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { dirname, join } from 'node:path'
import { channelNodeFlags, startChannel } from '../test/support/fleet/channel-process.ts'
import { planWith, type Served, v } from '../test/support/fleet/kit.ts'
import { serveClusters } from '../test/support/fleet/many-clusters.ts'
import { measureCommand } from './command.ts'
import { parseKilobytes } from './controller-process.ts'
import type { Figure } from './figure.ts'
import type { Shipped } from './shipped.ts'

const CLUSTERS = 500
const SILENT = 25
const LATENCY_MS = 200
const LOAD_MS = 20_000
const CONNECTIONS = 32

/** Two Plans, with as much history as a status keeps. */
function plans(): Served {
  const qualified = Array.from({ length: 10 }, (_, patch) => `33.${patch}`)
  const at = '2026-01-01T00:00:00Z'
  const history = Array.from({ length: 40 }, (_, i) => ({
    node: `node-${i}`,
    from: v('33.8'),
    version: 'v1.33.9-rke2r1',
    claimedAt: at,
    startedAt: at,
    doneAt: at,
  }))
  return ['servers', 'agents'].map((name) => planWith({ name, qualified, status: { history } }))
}

export async function* measureFleet(shipped: Shipped): AsyncGenerator<Figure> {
  const served = plans()
  // The last cluster is among the silent ones, which is the worst case.
  const clusters = Array.from({ length: CLUSTERS }, (_, i) => [
    `shop-${i}`,
    (i + 1) % (CLUSTERS / SILENT) === 0 ? 'hangs' : served,
  ])
  const config = join(dirname(shipped.bundle), 'fleet.kubeconfig')
  const server = await serveClusters(Object.fromEntries(clusters), config, {
    latencyMs: LATENCY_MS,
  })
  const all = ['--context', '*', '--kubeconfig', config]
  try {
    const { stdout, wallMs, peakMB } = await measureCommand(shipped.bundle, ['status', ...all])
    if (!stdout.includes(`${CLUSTERS} clusters: ${SILENT} unreachable, ${CLUSTERS - SILENT} done`))
      throw new Error(`drover status printed: ${stdout.slice(-300)}`)
    const name = `status of ${CLUSTERS} clusters, ${SILENT} of them silent`
    yield { name, measured: wallMs / 1000, unit: ' s', timing: 'Time' }
    yield { name: `${name}, memory`, measured: peakMB, unit: ' MB', limit: 300 }

    const args = [...all, '--tolerate', String(SILENT)]
    const channel = await startChannel(args, [...channelNodeFlags(), shipped.bundle])
    try {
      const before = server.requests()
      const count = await load(`${channel.url}/v1-release/channels/stable`)
      const reads = ((server.requests() - before) * 1000) / LOAD_MS
      const status = readFileSync(`/proc/${channel.pid}/status`, 'utf8')
      const of = `channel of ${CLUSTERS} clusters`
      yield {
        name: `${of}, time for 2000 requests`,
        measured: (2 * LOAD_MS) / count,
        unit: ' s',
        timing: 'Time',
      }
      yield {
        name: `${of}, requests served`,
        measured: Math.floor((count * 1000) / LOAD_MS),
        unit: '/s',
      }
      yield { name: `${of}, reads of clusters meanwhile`, measured: reads, unit: '/s', limit: 60 }
      yield { name: `${of}, memory`, measured: parseKilobytes(status, 'VmHWM') / 1024, unit: ' MB' }
    } finally {
      await channel.stop()
    }
  } finally {
    await server.close()
  }
}

/**
 * Returns the number of requests that were served. Throws unless each gets the right redirect. It
 * writes to sockets, because Node's HTTP client needs more CPU time than the channel does.
 */
async function load(url: string): Promise<number> {
  const { hostname, port, pathname } = new URL(url)
  const request = `GET ${pathname} HTTP/1.1\r\nHost: ring\r\nX-SUC-Latest-Version: v1.33.8-rke2r1\r\n\r\n`
  let count = 0
  const end = performance.now() + LOAD_MS
  async function client(): Promise<void> {
    const socket = connect(Number(port), hostname).setEncoding('latin1')
    socket.write(request)
    // A response is small enough to arrive in one piece.
    for await (const response of socket as AsyncIterable<string>) {
      if (!response.startsWith('HTTP/1.1 302') || !response.includes(`/${v('33.9')}\r\n`))
        throw new Error(`the channel responded with: ${response}`)
      count += 1
      if (performance.now() >= end) return
      socket.write(request)
    }
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, client))
  return count
}
