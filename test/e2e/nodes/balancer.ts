/**
 * A TCP balancer in front of API servers. A client gets the one on its own machine if that is
 * ready, otherwise any that is.
 */
import { Agent, get } from 'node:https'
import { connect, createServer, type Socket } from 'node:net'

const PROBE_EVERY_MS = 500
const PROBE_TIMEOUT_MS = 3000

export interface Balancer {
  close(): void
}

export async function startBalancer(
  address: string,
  port: number,
  servers: readonly string[],
  serverPort: number,
): Promise<Balancer> {
  const agent = new Agent({ keepAlive: true, rejectUnauthorized: false })
  const ready = new Set<string>()
  const clients = new Map<Socket, string>()
  let turn = 0

  const isReady = (host: string): Promise<boolean> =>
    new Promise((resolve) => {
      const request = get(
        { host, port: serverPort, path: '/readyz', agent, timeout: PROBE_TIMEOUT_MS },
        (response) => {
          response.resume()
          resolve(response.statusCode === 200)
        },
      )
      request.once('timeout', () => request.destroy())
      request.once('error', () => resolve(false))
    })

  async function probe(server: string): Promise<void> {
    if (await isReady(server)) return void ready.add(server)
    ready.delete(server)
    // Otherwise clients wait for the answer of a server that is dead.
    for (const [client, at] of clients) if (at === server) client.destroy()
  }

  const balancer = createServer((client) => {
    const own = client.remoteAddress ?? ''
    const all = [...ready]
    const server = ready.has(own) ? own : all[(turn += 1) % all.length]
    if (server === undefined) return void client.destroy()
    clients.set(client, server)
    const upstream = connect(serverPort, server)
    client.pipe(upstream).pipe(client)
    const end = (): void => {
      clients.delete(client)
      client.destroy()
      upstream.destroy()
    }
    for (const socket of [client, upstream]) socket.on('error', end).on('close', end)
  })
  await new Promise<void>((resolve) => balancer.listen(port, address, resolve))
  const timer = setInterval(() => servers.map(probe), PROBE_EVERY_MS)
  return {
    close() {
      clearInterval(timer)
      agent.destroy()
      balancer.close()
      for (const client of clients.keys()) client.destroy()
    },
  }
}
