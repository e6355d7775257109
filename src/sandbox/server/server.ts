import type { Clock } from '../../base/clock.ts'
import type { Json } from '../../base/json.ts'
import type { Transport } from '../../base/process.ts'
import { withTimers } from '../clock.ts'
import { createFaults, type Faults } from '../faults.ts'
import type { RequestAttributes, Core } from './core.ts'
import { createFrozenServer, type FrozenServer } from './frozen.ts'
import { createHandler } from './handle.ts'
import { createHistory, type RequestCounts } from './history.ts'
import { trackProgress } from './progress.ts'
import { createRegistry } from './registry.ts'
import { renewLease } from './renew-lease.ts'
import type { Denial } from './status.ts'
import { createServerStore } from './store.ts'
import { createPodLogs, type PodLogs } from './subresources.ts'
import { createTransport } from './transport.ts'
import { type ApiObject, qualified, type Who, type Write } from './types.ts'
import { createWatchHub } from './watch.ts'
import { newUid } from './write.ts'

export type { RequestCounts } from './history.ts'

export type { PodLogs } from './subresources.ts'

export type { ApiObject, Write } from './types.ts'

export interface ApiServerOptions {
  readonly clock: Clock
  /** Uniform in [0, 1). Used for UIDs, name suffixes, watch timeouts and the default fault plan. */
  readonly random: () => number
  /** For UIDs. Default: `random`. */
  readonly uidRandom?: () => number
  /** Default: 1 to 5 ms of latency in each direction and no faults. */
  readonly faults?: Faults
  /** Freezes stored objects, so that a client that modifies an answer fails. Default false. */
  readonly freeze?: boolean
  /** Number of changes retained for resuming watches and paging lists. Default 50 000. */
  readonly watchWindow?: number
  /** Authorization. Default: allows everything. */
  readonly allow?: (user: string, asked: RequestAttributes) => boolean
  /**
   * Validating admission webhooks, called for every authorized write and dry run. Returns undefined
   * to admit it. Default: no webhooks.
   */
  readonly admit?: (user: string, asked: RequestAttributes, body: unknown) => Denial | undefined
  /**
   * Whether the service account of a pod must exist, as on a real server. A controller must then
   * create the account `default` in each namespace. Default false.
   */
  readonly accounts?: boolean
  /**
   * Interval between the bookmarks of a watch that requested them, in milliseconds. Default 60 000.
   */
  readonly bookmarkMs?: number
  /**
   * Interval between etcd's progress notifications, in milliseconds. Default 5000, as in RKE2 and
   * K3s. etcd's own default is 10 minutes.
   */
  readonly progressMs?: number
}

/** An in-memory Kubernetes API server. */
export interface ApiServer {
  /**
   * The connection of a user. The user agent (default: the user) becomes the field manager of
   * writes that do not name one.
   */
  as(user: string, options?: { userAgent?: string }): Transport
  /** All write requests in the order of processing, including rejected ones and dry runs. */
  readonly history: readonly Write[]
  /**
   * Calls `listener` synchronously for each write request. Returns a function that unsubscribes it.
   */
  onWrite(listener: (write: Write) => void): () => void
  readonly requests: RequestCounts
  readonly faults: Faults
  readonly logs: PodLogs
  /**
   * Reads from the store without a request, for checkers and tests. `plural` can include the group
   * (`jobs.batch`).
   */
  peek(plural: string, name: string, namespace?: string): ApiObject | undefined
  peekAll(plural: string, namespace?: string): readonly ApiObject[]
  /**
   * Renews a node's Lease without a request. Returns false if it has none. Throws while the server
   * is down.
   */
  renewLease(node: string, renewTime: string): boolean
  /**
   * Discards all retained changes. Requests that resume an older watch or list then fail with 410.
   */
  compact(): void
  /** Empties `history`, which otherwise grows with every heartbeat. */
  forgetHistory(): void
  /** Answers GET requests for a path that is not a resource, such as `/metrics`. */
  serve(path: string, body: () => Json): void
  readonly freezeServerOf: FrozenServer['freeze']
  readonly resourceVersion: number
}

const firstNamespaces = ['default', 'kube-node-lease', 'kube-public', 'kube-system']

export function createApiServer(options: ApiServerOptions): ApiServer {
  const clock = withTimers(options.clock)
  const store = createServerStore({
    window: options.watchWindow ?? 50_000,
    freeze: options.freeze ?? false,
  })
  const faults = options.faults ?? createFaults({ random: options.random })
  const revision = trackProgress(clock, store, options.progressMs ?? 5_000)
  const hub = createWatchHub({ clock, faults, bookmarkMs: options.bookmarkMs ?? 60_000, revision })
  const core: Core = {
    clock,
    random: options.random,
    uidRandom: options.uidRandom ?? options.random,
    store,
    registry: createRegistry(),
    faults,
    hub,
    frozen: createFrozenServer(hub),
    logs: createPodLogs(() => clock.wall()),
    history: createHistory(),
    pages: new Map(),
    allow: options.allow ?? (() => true),
    admit: options.admit ?? (() => undefined),
    accounts: options.accounts ?? false,
  }
  store.subscribe((resource, change) => {
    if (resource === 'customresourcedefinitions.apiextensions.k8s.io') {
      if (change.type === 'DELETED') undefine(core, change.after)
      else core.registry.define(change.after)
      if (change.type === 'ADDED') store.begin(change.after.metadata.name)
    }
    hub.publish(resource, change)
  })
  faults.onOutage = (ms) => {
    hub.cutAll('the API server is down')
    return clock.mono() + ms
  }
  for (const name of firstNamespaces) {
    const created = new Date(clock.wall()).toISOString().replace(/\.\d+/, '')
    const metadata = {
      name,
      uid: newUid(options.uidRandom ?? options.random),
      resourceVersion: '',
      creationTimestamp: created,
      labels: { 'kubernetes.io/metadata.name': name },
    }
    store.put('namespaces', {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata,
      spec: { finalizers: ['kubernetes'] },
      status: { phase: 'Active' },
    })
  }
  const handle = createHandler(core)
  const named = (plural: string): string => {
    const resource = core.registry.byName(plural)
    if (resource === undefined) throw new Error(`resource ${plural} is unknown or ambiguous`)
    return qualified(resource)
  }

  return {
    as(user, more) {
      const who: Who = { user, userAgent: more?.userAgent ?? user }
      return createTransport(core, handle, who)
    },
    history: core.history.writes,
    onWrite: (listener) => core.history.listen(listener),
    requests: core.history.requests,
    faults,
    logs: core.logs,
    peek: (plural, name, namespace) => store.get(named(plural), namespace, name),
    peekAll: (plural, namespace) => {
      const table = store.table(named(plural))
      return table.keys().flatMap((key) => {
        const object = table.objects.get(key)
        return object === undefined ||
          (namespace !== undefined && object.metadata.namespace !== namespace)
          ? []
          : [object]
      })
    },
    renewLease: (node, renewTime) => renewLease(core, node, renewTime),
    compact: () => store.compact(),
    forgetHistory: () => core.history.forget(),
    serve: (path, body) => void core.pages.set(path, body),
    freezeServerOf: (user, reaches) => core.frozen.freeze(user, reaches),
    get resourceVersion() {
      return store.revision
    },
  }
}

/** Removes the resources of a deleted CustomResourceDefinition and all their objects. */
function undefine(core: Core, crd: ApiObject): void {
  for (const resource of core.registry.all.filter(
    (each) => each.custom !== undefined && qualified(each) === crd.metadata.name,
  )) {
    const table = core.store.table(qualified(resource))
    for (const key of table.keys()) {
      const object = table.objects.get(key)
      if (object !== undefined) core.store.remove(qualified(resource), object)
    }
  }
  core.registry.undefine(crd)
}
