/**
 * Two API servers on one etcd, behind a TCP balancer. The second reaches etcd through a relay, so
 * that it can lose it.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { systemClock } from '../../../src/base/clock.ts'
import { silentLog } from '../../../src/base/log.ts'
import { createHttpsTransport } from '../../../src/kube/client/https-transport.ts'
import { type Cluster, type ClusterOptions, startCluster } from './cluster.ts'
import type { ControlPlane } from './control-plane.ts'

export type Server = 'first' | 'second'

export interface TwoServers {
  /** Its own clients, such as machines and `kubectl`, use the first server. */
  readonly cluster: Cluster
  /** URL of the balancer. */
  readonly url: string
  /** Sets the function that chooses the server of each new connection. */
  balance(choose: () => Server | Promise<Server>): void
  /** Number of open connections through the balancer. */
  connections(server: Server): number
  /** From now on nothing passes between the second server and etcd. The connections stay open. */
  cutEtcd(): void
  stop(): Promise<void>
}

interface Relay {
  readonly port: number
  /** Number of open connections to a port. */
  connections(port: number): number
  stopForwarding(): void
  close(): void
}

export async function startTwoServers(options: ClusterOptions): Promise<TwoServers> {
  const programs: ChildProcess[] = []
  const relays: Relay[] = []
  const ports = { first: 0, second: await freePort() }
  let etcdPort = 0
  let choose: () => Server | Promise<Server> = () => 'first'
  let cluster: Cluster | undefined
  const toEtcd = await startRelay(() => etcdPort)
  const balancer = await startRelay(async () => ports[await choose()])
  relays.push(toEtcd, balancer)

  async function elsewhere(plane: ControlPlane, flags: readonly string[]): Promise<void> {
    const start = (...args: readonly string[]): void =>
      void programs.push(
        spawn(plane.binary, args, {
          cwd: plane.folder,
          stdio: 'ignore',
          env: { KUBE_DIE_WITH_PARENT: '1' },
        }),
      )
    const isEtcdFlag = (flag: string): boolean => flag.startsWith('--etcd-servers=')
    const etcd = flags.find(isEtcdFlag)?.split('=')[1] ?? ''
    const peer = `http://127.0.0.1:${await freePort()}`
    etcdPort = Number(new URL(etcd).port)
    ports.first = Number(new URL(plane.url).port)
    start(
      'etcd',
      `--data-dir=${join(plane.folder, 'etcd')}`,
      `--listen-client-urls=${etcd}`,
      `--advertise-client-urls=${etcd}`,
      `--listen-peer-urls=${peer}`,
      '--unsafe-no-fsync',
    )
    // The first server creates the certificate that both use.
    await plane.startApiServer()
    const shared = flags.filter((flag) => !isEtcdFlag(flag))
    start(
      'kube-apiserver',
      ...shared,
      `--etcd-servers=http://127.0.0.1:${toEtcd.port}`,
      `--secure-port=${ports.second}`,
    )
  }

  async function stop(): Promise<void> {
    for (const relay of relays) relay.close()
    const running = programs.filter((child) => child.exitCode === null && child.signalCode === null)
    const gone = running.map((child) => new Promise((resolve) => child.once('exit', resolve)))
    for (const child of running) child.kill('SIGKILL')
    await Promise.all(gone)
    await cluster?.stop()
  }

  try {
    cluster = await startCluster({ ...options, audit: 'None', elsewhere })
    await untilReady(cluster, ports.second)
  } catch (error) {
    await stop()
    throw error
  }
  return {
    cluster,
    url: `https://127.0.0.1:${balancer.port}`,
    balance(next) {
      choose = next
    },
    connections: (server) => balancer.connections(ports[server]),
    cutEtcd: () => toEtcd.stopForwarding(),
    stop,
  }
}

async function untilReady(cluster: Cluster, port: number): Promise<void> {
  const trust = { ca: cluster.plane.ca }
  const transport = createHttpsTransport({
    server: `https://127.0.0.1:${port}`,
    clock: systemClock,
    log: silentLog,
    tls: () => trust,
  })
  const ready = async (): Promise<boolean> =>
    (await transport.send({ method: 'GET', path: '/readyz' }, new AbortController().signal))
      .status === 200
  await cluster.until('the second API server is ready', ready).finally(() => transport.close())
}

/** Forwards each connection to the loopback port that `target` returns for it. */
async function startRelay(target: () => number | Promise<number>): Promise<Relay> {
  const open = new Map<Socket, number | undefined>()
  let forwarding = true

  function pass(from: Socket, to: Socket): void {
    from.on('data', (data) => forwarding && to.write(data))
    from.on('close', () => to.end())
  }

  async function accept(client: Socket): Promise<void> {
    open.set(client, undefined)
    client.on('error', () => {})
    client.on('close', () => open.delete(client))
    const port = await target()
    if (client.destroyed) return
    open.set(client, port)
    const upstream = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => {})
    pass(client, upstream)
    pass(upstream, client)
  }

  const server = createServer(
    { noDelay: true },
    (client) => void accept(client).catch(() => client.destroy()),
  )
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return {
    port: (server.address() as AddressInfo).port,
    connections: (port) => [...open.values()].filter((each) => each === port).length,
    stopForwarding() {
      forwarding = false
    },
    close() {
      server.close()
      for (const client of open.keys()) client.destroy()
    },
  }
}

async function freePort(): Promise<number> {
  const relay = await startRelay(() => 0)
  relay.close()
  return relay.port
}
