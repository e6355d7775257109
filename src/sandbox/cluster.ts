import { setMaxListeners } from 'node:events'
import { type Clock, systemClock } from '../base/clock.ts'
import { type Log, silentLog } from '../base/log.ts'
import type { Outside, Process, Transport } from '../base/process.ts'
import { seededRandom } from '../base/random.ts'
import { createComponentClient } from './client.ts'
import { type VirtualClock, virtualClock } from './clock.ts'
import { HELM_IMAGE, helmProgram } from './controllers/bundled-chart.ts'
import type { FirstWriteSource } from './controllers/context.ts'
import { startControllers } from './controllers/controllers.ts'
import type { HeartbeatSource, NodeLifecycleOptions } from './controllers/node-lifecycle.ts'
import { createFaults, type Faults } from './faults.ts'
import type { Etcd } from './machines/etcd.ts'
import type { BadRelease } from './machines/model.ts'
import { createFleet } from './machines/fleet.ts'
import type { ImageRegistry } from './machines/images.ts'
import { createMachine } from './machines/machine.ts'
import type { Machine, MachineSpec } from './machines/model.ts'
import type { ImageProgram } from './machines/model.ts'
import { standardPrograms } from './programs/standard.ts'
import { type ApiServer, type ApiServerOptions, createApiServer } from './server/server.ts'
import type { Write } from './server/types.ts'
import { createSpawn, type Spawn } from './spawn.ts'
import { noOutsideAccess } from '../base/no-outside-access.ts'

export interface SandboxOptions {
  /** Default 1. On the virtual clock the same seed and the same calls give the same run. */
  readonly seed?: number
  /** Default `virtual`. Several sandboxes can share a virtual clock. */
  readonly clock?: 'virtual' | 'real' | VirtualClock
  /** What `real` stands for. Default: the system's clock. */
  readonly realClock?: Clock
  /** Start of the virtual wall time. Default 2026-01-01T00:00:00Z. */
  readonly startWallMs?: number
  /** Default: no faults; latency 1–5 ms on the virtual clock, none on the real one. */
  readonly faults?: Faults
  /** Apply the fault rates to the cluster's own controllers and machines too. Default false. */
  readonly exposeCluster?: boolean
  readonly allow?: ApiServerOptions['allow']
  readonly admit?: ApiServerOptions['admit']
  readonly bookmarkMs?: number
  readonly progressMs?: number
  readonly freeze?: boolean
  /**
   * The network outside the cluster, for spawned processes and `process()`. Default: not reachable.
   */
  readonly outside?: Outside
  readonly log?: Log
  /** How often a kubelet renews its Lease, in milliseconds. Default 10 000. */
  readonly heartbeatMs?: number
  /** How often a kubelet posts an unchanged status, in milliseconds. Default 300 000. */
  readonly statusEveryMs?: number
  readonly nodeLifecycle?: NodeLifecycleOptions
}

/** A Kubernetes cluster in memory: API server, controllers, machines. */
export interface Sandbox {
  readonly clock: Clock
  /** Undefined on the real clock. */
  readonly virtual: VirtualClock | undefined
  readonly random: () => number
  readonly server: ApiServer
  readonly history: readonly Write[]
  readonly faults: Faults
  /** What containers run, by image repository without a default registry. */
  readonly programs: Map<string, ImageProgram>
  readonly images: ImageRegistry
  /** Releases that do not come up, by version. */
  readonly releases: Map<string, BadRelease>
  readonly etcd: Etcd
  readonly machines: ReadonlyMap<string, Machine>
  /**
   * Creates a machine and powers it on. Its Node registers as time passes (see `Machine.ready`).
   */
  machine(spec: MachineSpec): Machine
  as(user: string): Transport
  /** A process that is not started by `spawn`, for CLI commands. */
  process(name: string, user?: string): Process
  readonly spawn: Spawn
  /** Serves the API over HTTP on 127.0.0.1; needs the real clock. */
  listen(port?: number): Promise<{ readonly url: string; close(): Promise<void> }>
  /**
   * Lets time pass until `until()` is true (returns true) or `limitMs` are over (returns false).
   * Polls every 20 ms on the real clock.
   */
  run(until: () => boolean, limitMs: number): Promise<boolean>
  /**
   * Lets time pass until `work` has settled, and returns its result. Throws when that takes longer
   * than `limitMs` (default 10 minutes).
   */
  finish<T>(work: Promise<T>, limitMs?: number): Promise<T>
  /** Stops controllers, machines and HTTP listeners. */
  stop(): Promise<void>
}

/**
 * Returns true for users of the cluster's own components. They see no faults by default; replacing
 * `faults.exposed` later changes that.
 */
function isClusterComponent(user: string): boolean {
  return /^system:(kube-controller-manager|kube-scheduler|nodes|node:.*)$/.test(user)
}

export function createSandbox(options: SandboxOptions = {}): Sandbox {
  const seed = options.seed ?? 1
  // One generator per concern: additional requests must not change the order of timers that are due
  // at the same instant.
  const virtual =
    options.clock === 'real'
      ? undefined
      : typeof options.clock === 'object'
        ? options.clock
        : virtualClock({
            ...(options.startWallMs === undefined ? {} : { startWallMs: options.startWallMs }),
            random: seededRandom(seed ^ 0x5eed),
          })
  const clock = virtual ?? options.realClock ?? systemClock
  const random = seededRandom(seed)
  const log = options.log ?? silentLog
  const faults =
    options.faults ??
    createFaults({
      random: seededRandom(seed ^ 0xfa17),
      ...(virtual === undefined ? { latencyMs: [0, 0] as const } : {}),
    })
  if (options.exposeCluster !== true) {
    const before = faults.exposed
    faults.exposed = (call) => !isClusterComponent(call.user) && before(call)
  }
  const server = createApiServer({
    clock,
    random: seededRandom(seed ^ 0xa91),
    // Commands identify a cluster by its UIDs, so two sandboxes that they reach must not share them.
    ...(virtual === undefined ? { uidRandom: seededRandom(microsecondsOf(clock)) } : {}),
    faults,
    accounts: true,
    ...(options.allow === undefined ? {} : { allow: options.allow }),
    ...(options.admit === undefined ? {} : { admit: options.admit }),
    ...(options.bookmarkMs === undefined ? {} : { bookmarkMs: options.bookmarkMs }),
    ...(options.progressMs === undefined ? {} : { progressMs: options.progressMs }),
    ...(options.freeze === undefined ? {} : { freeze: options.freeze }),
  })
  const life = new AbortController()
  // Every component of the cluster listens to this signal.
  setMaxListeners(0, life.signal)
  const programs = standardPrograms()
  const fleet = createFleet({
    clock,
    random,
    signal: life.signal,
    log,
    programs,
    as: (user) => server.as(user),
    appendLog: (uid, container, line) => server.logs.append(uid, container, line),
    // Kubelets that may see faults renew their Leases by requests.
    ...(options.exposeCluster === true
      ? {}
      : { renewLease: (node, renewTime) => server.renewLease(node, renewTime) }),
    ...(options.heartbeatMs === undefined ? {} : { heartbeatMs: options.heartbeatMs }),
    ...(options.statusEveryMs === undefined ? {} : { statusEveryMs: options.statusEveryMs }),
  })
  programs.set(HELM_IMAGE, helmProgram(fleet.releases))
  const machines = new Map<string, Machine>()
  const own = (user: string) => createComponentClient(server.as(user), clock, random, life.signal)
  const outside = options.outside ?? noOutsideAccess
  const heartbeats: HeartbeatSource = (listener) =>
    void server.onWrite(({ ref, status }) => {
      if (
        ref.resource === 'leases' &&
        ref.namespace === 'kube-node-lease' &&
        ref.name !== undefined &&
        status < 300
      )
        listener(ref.name)
    })
  const started = Promise.all([
    fleet.start(),
    startControllers(
      own('system:kube-controller-manager'),
      own('system:kube-scheduler'),
      log,
      { heartbeats, onFirstWrite: firstWritesTo(server) },
      options.nodeLifecycle,
    ),
  ])
  void started.then(([, context]) =>
    context.nodes.onChange(({ before, after }) => {
      // In RKE2 and K3s a controller removes the etcd member of a deleted Node.
      if (before !== undefined && after?.metadata.uid !== before.metadata.uid)
        fleet.etcd.remove(before.metadata.name)
    }),
  )
  let listeners: { close(): Promise<void> }[] = []

  const run: Sandbox['run'] = async (until, limitMs) => {
    if (virtual !== undefined) return (await virtual.run({ until, limitMs })) === 'until'
    const end = clock.mono() + limitMs
    while (!until()) {
      if (clock.mono() >= end) return false
      await clock.sleep(20)
    }
    return true
  }

  return {
    clock,
    virtual,
    random,
    server,
    history: server.history,
    faults,
    programs,
    images: fleet.images,
    releases: fleet.releases,
    etcd: fleet.etcd,
    machines,
    machine(spec) {
      const machine = createMachine(fleet, spec)
      machines.set(spec.name, machine)
      return machine
    },
    as: (user) => server.as(user),
    process: (name, user) => ({
      name,
      clock,
      random,
      transport: server.as(user ?? name),
      outside,
      log: log.with({ process: name }),
    }),
    spawn: createSpawn({ clock, server, random, log, outside }),
    async listen(port) {
      if (virtual !== undefined)
        throw new Error(
          'cannot serve a sandbox on virtual time over HTTP: create it with clock: real',
        )
      // Loaded on demand, because simulations need no sockets.
      const { listen } = await import('./listen.ts')
      const listener = await listen(server, port === undefined ? {} : { port })
      listeners.push(listener)
      return listener
    },
    run,
    async finish(work, limitMs = 600_000) {
      let settled = false
      const mark = (): void => {
        settled = true
      }
      work.then(mark, mark)
      if (!(await run(() => settled, limitMs)))
        throw new Error(`not finished after ${limitMs} ms of sandbox time`)
      return work
    },
    async stop() {
      life.abort()
      const open = listeners
      listeners = []
      for (const listener of open) await listener.close()
    },
  }
}

const firstWritesTo =
  (server: ApiServer): FirstWriteSource =>
  (plural, listener) => {
    const stop = server.onWrite(({ ref }) => {
      if (ref.resource !== plural) return
      stop()
      queueMicrotask(listener)
    })
  }

const microsecondsOf = (clock: Clock): number => (clock.wall() + clock.mono() * 1000) >>> 0
