import type { Log } from '../../base/log.ts'
import type {
  DaemonSet,
  Deployment,
  Job,
  Lease,
  Namespace,
  Node,
  PersistentVolume,
  Pod,
  PodDisruptionBudget,
  ReplicaSet,
  StatefulSet,
} from '../../kube/objects/types.ts'
import type { ComponentClient } from '../client.ts'
import {
  BUDGETS,
  controllingOwner,
  DAEMON_SETS,
  DEPLOYMENTS,
  JOBS,
  LEASES,
  NAMESPACES,
  NODES,
  PERSISTENT_VOLUMES,
  PODS,
  REPLICA_SETS,
  STATEFUL_SETS,
  type Stored,
} from '../kinds.ts'
import { type WatchCache, watchCache } from '../watch-cache.ts'
import { type WorkQueue, workQueue } from '../work-queue.ts'

/**
 * What the cluster's controllers share: one client and one cache per kind, as in
 * kube-controller-manager.
 */
export interface ControllerContext {
  readonly client: ComponentClient
  readonly log: Log
  /**
   * Indexes: `node` (name, '' for unbound pods), `owner` (UID of the controlling owner),
   * `namespace`, `orphansIn` (the namespace of pods without a controller).
   */
  readonly pods: WatchCache<Pod>
  /** Index: `hostname` (the label's value). */
  readonly nodes: WatchCache<Node>
  readonly jobs: WatchCache<Job>
  readonly deployments: WatchCache<Deployment>
  /** Indexes: `owner`, `namespace`. */
  readonly replicaSets: WatchCache<ReplicaSet>
  readonly daemonSets: WatchCache<DaemonSet>
  readonly statefulSets: WatchCache<StatefulSet>
  /** Index: `claim` (`namespace/name`). */
  readonly volumes: WatchCache<PersistentVolume>
  /** Index: `namespace`. */
  readonly budgets: WatchCache<PodDisruptionBudget>
  /** Excludes node Leases, whose renewals are half of all changes in a cluster. */
  readonly leases: WatchCache<Lease>
  readonly namespaces: WatchCache<Namespace>
  queue(name: string, reconcile: (key: string) => Promise<number | undefined>): WorkQueue
  start(): Promise<void>
}

/** Calls the listener once, at the first write to a resource. */
export type FirstWriteSource = (plural: string, listener: () => void) => void

export function createControllerContext(
  client: ComponentClient,
  log: Log,
  onFirstWrite: FirstWriteSource,
): ControllerContext {
  const owner = (object: Stored<object>): readonly string[] => {
    const uid = controllingOwner(object)?.uid
    return uid === undefined ? [] : [uid]
  }
  const namespace = (object: Stored<object>): readonly string[] => [object.metadata.namespace ?? '']
  const orphansIn = (pod: Stored<Pod>) =>
    controllingOwner(pod) === undefined ? namespace(pod) : []
  const pods = watchCache<Pod>(client, PODS, {
    indexes: { node: (pod) => [pod.spec?.nodeName ?? ''], owner, namespace, orphansIn },
  })
  const nodes = watchCache<Node>(client, NODES, {
    indexes: { hostname: (node) => [node.metadata.labels?.['kubernetes.io/hostname'] ?? ''] },
  })
  const jobs = watchCache<Job>(client, JOBS)
  const deployments = watchCache<Deployment>(client, DEPLOYMENTS)
  const replicaSets = watchCache<ReplicaSet>(client, REPLICA_SETS, {
    indexes: { owner, namespace },
  })
  const daemonSets = watchCache<DaemonSet>(client, DAEMON_SETS)
  const budgets = watchCache<PodDisruptionBudget>(client, BUDGETS, { indexes: { namespace } })
  const leases = watchCache<Lease>(client, LEASES, {
    fieldSelector: 'metadata.namespace!=kube-node-lease',
  })
  const namespaces = watchCache<Namespace>(client, NAMESPACES)
  const statefulSets = watchCache<StatefulSet>(client, STATEFUL_SETS)
  const volumes = watchCache<PersistentVolume>(client, PERSISTENT_VOLUMES, { indexes: { claim } })
  // Few clusters have these, and the others are spared the watches.
  onFirstWrite(STATEFUL_SETS.plural, () => statefulSets.start())
  onFirstWrite(PERSISTENT_VOLUMES.plural, () => volumes.start())
  const caches = [
    pods,
    nodes,
    jobs,
    deployments,
    replicaSets,
    daemonSets,
    budgets,
    leases,
    namespaces,
  ]
  return {
    client,
    log,
    pods,
    nodes,
    jobs,
    deployments,
    replicaSets,
    daemonSets,
    budgets,
    leases,
    namespaces,
    statefulSets,
    volumes,
    queue: (name, reconcile) =>
      workQueue(client.clock, client.signal, reconcile, {
        onError: (key, error) =>
          log.warn('cluster controller failed, retrying', { controller: name, key, error }),
      }),
    async start() {
      for (const cache of caches) cache.start()
      await Promise.all(caches.map((cache) => cache.synced))
    },
  }
}

const claim = ({ spec }: PersistentVolume): readonly string[] => [
  `${spec?.claimRef?.namespace ?? ''}/${spec?.claimRef?.name ?? ''}`,
]

/**
 * Creates a pod whose name the caller chose, and adds it to the cache. If the name is taken, an
 * earlier answer was lost: the existing pod is added to the cache instead, so that no second one is
 * created.
 */
export async function createNamedPod(context: ControllerContext, pod: Pod): Promise<void> {
  const { client, pods } = context
  const answer = await client.create<Pod>(PODS, pod)
  if (answer.is === 'Ok') return pods.learn(answer.object)
  const name = pod.metadata?.name ?? ''
  if (answer.status !== 409) throw new Error(`cannot create pod ${name}: ${answer.message}`)
  const existing = await client.get<Pod>(PODS, pod.metadata?.namespace, name)
  if (existing === undefined) throw new Error(`cannot create pod ${name}: ${answer.message}`)
  pods.learn(existing)
}

/** Returns five random characters, like the end of generated names. */
export function suffix(random: () => number): string {
  const alphabet = 'bcdfghjklmnpqrstvwxz2456789'
  let text = ''
  for (let i = 0; i < 5; i++) text += alphabet[Math.floor(random() * alphabet.length)]
  return text
}
