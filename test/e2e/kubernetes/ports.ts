/**
 * Ports for programs that bind them seconds later, or again after a restart. The kernel could give
 * a port from `listen(0)` to another test in the meantime, so these are below the range that it uses.
 */
import { createServer, type Server } from 'node:net'

const FIRST = 20_000
const LAST = 29_999
const BLOCK = 10

export interface ReservedPorts {
  readonly ports: readonly number[]
  release(): Promise<void>
}

/** Listening on the first port of a block keeps other tests, in any process, from the other nine. */
export async function reservePorts(): Promise<ReservedPorts> {
  for (let first = FIRST; first < LAST; first += BLOCK) {
    const lock = await listen(first)
    if (lock === undefined) continue
    const ports = Array.from({ length: BLOCK - 1 }, (_, index) => first + 1 + index)
    const probes = await Promise.all(ports.map(listen))
    await Promise.all(probes.filter((probe) => probe !== undefined).map(close))
    if (!probes.includes(undefined)) return { ports, release: () => close(lock) }
    await close(lock)
  }
  throw new Error(`there are no ${BLOCK} free ports in a row between ${FIRST} and ${LAST}`)
}

/** Undefined if the port is in use. */
function listen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).unref()
  return new Promise((resolve) => {
    server.once('error', () => resolve(undefined))
    server.listen(port, '127.0.0.1', () => resolve(server))
  })
}

const close = (server: Server): Promise<void> =>
  new Promise((resolve) => server.close(() => resolve()))
