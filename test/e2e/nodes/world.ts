/**
 * A cluster of real nodes: the control plane on a bridge, machines connected to it, and what the
 * API server showed of them, in order.
 */
import { ANNOTATION_RECORD } from '../../../src/api/names.ts'
import { systemClock } from '../../../src/base/clock.ts'
import type { Node, Pod } from '../../../src/kube/objects/types.ts'
import {
  type Cluster,
  type Controller,
  NAMESPACE,
  PLANS,
  startCluster,
} from '../kubernetes/cluster.ts'
import type { ControlPlaneOptions } from '../kubernetes/control-plane.ts'
import {
  API_ADDRESS,
  API_PORT,
  FOLDER_VARIABLE,
  type Layout,
  layout,
  type Release,
} from './layout.ts'
import { type Machine, type MachineSpec, startMachine } from './machine.ts'
import { createBridge } from './network.ts'

/** Node names whose kubelets have tokens. Each test takes the next ones. */
const NAMES = Array.from({ length: 40 }, (_, i) => `node-${i + 1}`)

export const MIN_READY_SECONDS = 2
/**
 * Controller setting: a node that is silent or unproven for this long has failed. Short, for quick
 * results.
 */
export const VERIFY_TIMEOUT_SECONDS = 30

/** A node's state at one time. Only changes are kept. */
export interface Sight {
  /** Time in milliseconds by the test's own clock. */
  readonly at: number
  readonly version: string
  readonly ready: string
  readonly unschedulable: boolean
  /** Value of the Plan's label. */
  readonly label: string
}

/** A pod's state at one time. */
export interface PodSight {
  readonly at: number
  readonly name: string
  readonly node: string
  readonly phase: string
  readonly deleted: boolean
  /** Termination message of its container. */
  readonly said: string
}

interface PodSights {
  readonly name: string
  readonly sights: readonly PodSight[]
}

export interface World {
  readonly cluster: Cluster
  readonly paths: Layout
  /** Drover, unless the test installs it itself. */
  readonly controller?: Controller
  /**
   * Starts machines for one test, in the order of the specs. `<node>.group=<plan>` selects them.
   * Resolves when all are Ready and labeled.
   */
  machines<const T extends readonly Omit<MachineSpec, 'name'>[]>(
    group: string,
    ...specs: T
  ): Promise<{ readonly [K in keyof T]: Machine }>
  /** Makes machines that are started the machines of a group, as `machines` does. */
  join(group: string, machines: readonly Machine[]): Promise<void>
  /**
   * Applies a Plan for the machines of a group, one at a time, cordoned. `spec` overrides its
   * fields.
   */
  plan(group: string, release: Release, spec?: object): Promise<void>
  annotatePlan(group: string, ...annotations: readonly string[]): Promise<void>
  sights(node: string): readonly Sight[]
  /** Pods of apply Jobs on a node, oldest first, each with its states in order. */
  upgradePods(node: string): readonly PodSights[]
  /** The same for `prepare` Jobs. */
  preparePods(node: string): readonly PodSights[]
  record(node: string): Promise<NodeRecord>
  /** Waits until the Plan is Complete and each machine's node has had the label. */
  done(group: string, ...machines: readonly Machine[]): Promise<void>
  /** Waits until the Plan has failed on a machine's node. */
  failure(group: string, machine: Machine): Promise<Failure>
  /** Starts a pod that sleeps on the machine. Resolves with its containerID when it runs. */
  bystander(machine: Machine): Promise<string>
  /** containerID and restarts of that pod. */
  bystanderNow(machine: Machine): Promise<{ readonly id: string; readonly restarts: number }>
  /** Ends the machines of a test, and deletes their nodes and its Plan. */
  clear(): Promise<void>
  stop(): Promise<void>
}

interface Failure {
  readonly reason: string
  readonly message: string
  readonly attempts: number
  readonly log?: string
}

/** The part of the node record that the tests read. */
interface NodeRecord {
  readonly work?: { readonly attempt: number; readonly startedAt?: string }
  readonly past?: Readonly<Record<string, Failure>>
}

/**
 * `env`: settings of the controller; null for a test that installs Drover itself. `options`: of the
 * control plane.
 */
export async function startWorld(
  env: Readonly<Record<string, string>> | null = {},
  options: ControlPlaneOptions = {},
): Promise<World> {
  const folder = process.env[FOLDER_VARIABLE]
  if (folder === undefined)
    throw new Error('real nodes need a world of their own: npm run test:nodes')
  const paths = layout(folder)
  createBridge()
  const machines = { servers: 0, agents: 0, nodes: NAMES }
  const cluster = await startCluster({
    ...machines,
    address: API_ADDRESS,
    port: API_PORT,
    empty: env === null,
    ...options,
  })
  const { api } = cluster
  const free = [...NAMES]
  const running: Machine[] = []
  const groups = new Set<string>()
  const seen = new Map<string, Sight[]>()
  const podsSeen: PodSight[] = []
  const life = new AbortController()
  let gap: Error | undefined

  function sawNode({ metadata, spec, status }: Node): void {
    const name = metadata?.name ?? ''
    const sights = seen.get(name) ?? []
    seen.set(name, sights)
    const sight: Sight = {
      at: systemClock.mono(),
      version: status?.nodeInfo?.kubeletVersion ?? '',
      ready: status?.conditions?.find(({ type }) => type === 'Ready')?.status ?? '',
      unschedulable: spec?.unschedulable === true,
      label:
        Object.entries(metadata?.labels ?? {}).find(([key]) =>
          key.startsWith('plan.upgrade.cattle.io/'),
        )?.[1] ?? '',
    }
    const { at: _at, ...last } = sights.at(-1) ?? { at: 0 }
    const { at, ...now } = sight
    if (JSON.stringify(last) !== JSON.stringify(now)) sights.push({ at, ...now })
  }

  function sawPod({ metadata, spec, status }: Pod, deleted: boolean): void {
    podsSeen.push({
      at: systemClock.mono(),
      name: metadata?.name ?? '',
      node: spec?.nodeName ?? '',
      phase: status?.phase ?? '',
      deleted,
      said: status?.containerStatuses?.[0]?.state?.terminated?.message ?? '',
    })
  }

  /**
   * Follows a list until the end of the test. A gap in it would make the recorded states useless,
   * so it is an error. When an API server ends, there is no gap: another one continues from the
   * last version.
   */
  async function follow<T>(
    path: string,
    saw: (object: T, deleted: boolean) => void,
  ): Promise<void> {
    const { items, resourceVersion } = await api.list<T>(path)
    for (const item of items) saw(item, false)
    const query = { resourceVersion, timeoutSeconds: '7200', allowWatchBookmarks: 'true' }
    const read = async (): Promise<void> => {
      const response = await api.watch(path, { query, signal: life.signal })
      for await (const event of response.events) {
        const { type, object } = event as unknown as {
          type: string
          object: T & { metadata: { resourceVersion: string } }
        }
        if (type === 'ERROR') throw Object.assign(new Error(JSON.stringify(object)), object)
        query.resourceVersion = object.metadata.resourceVersion
        if (type !== 'BOOKMARK') saw(object, type === 'DELETED')
      }
    }
    const keepReading = async (): Promise<void> => {
      while (!life.signal.aborted && gap === undefined) {
        const error: unknown = await read().catch((thrown: unknown) => thrown)
        if (isExpired(error)) gap = new Error(`the test's watch of ${path} broke`, { cause: error })
        else await systemClock.sleep(100)
      }
    }
    void keepReading()
  }

  function whole<T>(seen: T): T {
    if (gap !== undefined) throw gap
    return seen
  }

  function podsOf(node: string, role: 'apply' | 'prepare'): readonly PodSights[] {
    const pods = new Map<string, PodSight[]>()
    for (const sight of whole(podsSeen)) {
      if (sight.node !== node || !sight.name.startsWith(`${role}-`)) continue
      const known = pods.get(sight.name)
      if (known === undefined) pods.set(sight.name, [sight])
      else known.push(sight)
    }
    return [...pods].map(([name, sights]) => ({ name, sights }))
  }

  async function hasStaticPods(node: string): Promise<boolean> {
    const pods = await Promise.all(
      ['etcd', 'kube-apiserver'].map((name) =>
        api.get<Pod>(`/api/v1/namespaces/kube-system/pods/${name}-${node}`),
      ),
    )
    return pods.every(({ status }) =>
      status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True'),
    )
  }

  const world: World = {
    cluster,
    paths,
    async machines(group, ...specs) {
      const started = await Promise.all(
        specs.map(async (spec) => {
          const name = free.shift()
          if (name === undefined)
            throw new Error('no names are left for machines: make NAMES longer')
          const config = await cluster.plane.kubeconfig(`system:node:${name}`)
          return startMachine(paths, { ...spec, name }, Number(name.split('-')[1]), config)
        }),
      )
      await world.join(group, started)
      return started as never
    },
    async join(group, machines) {
      groups.add(group)
      running.push(...machines)
      for (const { name, role, release } of machines) {
        await cluster.until(`${name} is Ready`, async () =>
          isReady(await cluster.node(name), release.version),
        )
        if (role === 'server')
          await cluster.until(`the static pods of ${name} are Ready`, () => hasStaticPods(name))
        const roles = role === 'server' ? ['control-plane', 'etcd'] : []
        await cluster.kubectl(
          'label',
          'node',
          name,
          `drover.test/group=${group}`,
          ...roles.map((one) => `node-role.kubernetes.io/${one}=true`),
        )
      }
    },
    async plan(group, { version }, spec = {}) {
      await cluster.apply({
        apiVersion: 'upgrade.cattle.io/v1',
        kind: 'Plan',
        metadata: { name: group, namespace: NAMESPACE },
        spec: {
          concurrency: 1,
          cordon: true,
          nodeSelector: { matchLabels: { 'drover.test/group': group } },
          serviceAccountName: 'system-upgrade',
          upgrade: { image: 'rancher/rke2-upgrade' },
          version,
          ...spec,
        },
      })
    },
    async annotatePlan(group, ...annotations) {
      await cluster.kubectl(
        '--namespace',
        NAMESPACE,
        'annotate',
        '--overwrite',
        'plan',
        group,
        ...annotations,
      )
    },
    sights: (node) => whole(seen.get(node) ?? []),
    upgradePods: (node) => podsOf(node, 'apply'),
    preparePods: (node) => podsOf(node, 'prepare'),
    async done(group, ...machines) {
      await cluster.until(
        `${group} is complete`,
        async () => (await cluster.condition(group, 'Complete')).startsWith('True'),
        180,
      )
      for (const { name } of machines)
        await cluster.until(
          `${name} was seen labelled`,
          async () => world.sights(name).at(-1)?.label !== '',
        )
    },
    async failure(group, { name }) {
      const key = `${NAMESPACE}/${group}`
      await cluster.until(
        `${name} failed`,
        async () => (await world.record(name)).past?.[key] !== undefined,
        180,
      )
      const failure = (await world.record(name)).past?.[key]
      if (failure === undefined) throw new Error(`${name} failed and then did not`)
      return failure
    },
    async record(node) {
      const text = (await cluster.node(node)).metadata?.annotations?.[ANNOTATION_RECORD]
      return text === undefined ? {} : (JSON.parse(text) as NodeRecord)
    },
    async bystander({ name }) {
      const sleep = { name: 'sleep', image: 'drover.test/tools:1', command: ['sleep', '100000'] }
      const pod = {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: `bystander-${name}`, namespace: 'default' },
      }
      await cluster.until('the default service account exists', async () => {
        await api.get('/api/v1/namespaces/default/serviceaccounts/default')
        return true
      })
      await cluster.apply({
        ...pod,
        spec: {
          hostNetwork: true,
          nodeName: name,
          terminationGracePeriodSeconds: 1,
          containers: [sleep],
        },
      })
      const path = `/api/v1/namespaces/default/pods/bystander-${name}`
      await cluster.until(
        `the bystander on ${name} runs`,
        async () => (await api.get<Pod>(path)).status?.phase === 'Running',
      )
      return (await world.bystanderNow({ name } as Machine)).id
    },
    async bystanderNow({ name }) {
      const { status } = await api.get<Pod>(`/api/v1/namespaces/default/pods/bystander-${name}`)
      const container = status?.containerStatuses?.[0]
      return { id: container?.containerID ?? '', restarts: container?.restartCount ?? -1 }
    },
    async clear() {
      for (const group of groups) {
        await api.delete(`${PLANS}/${group}`).catch(ignoreGone)
        await cluster.kubectl(
          '--namespace',
          NAMESPACE,
          'delete',
          'jobs,pods',
          '--selector',
          `upgrade.cattle.io/plan=${group}`,
          '--wait=false',
          '--force',
          '--ignore-not-found',
        )
      }
      await Promise.all(running.map((machine) => machine.stop()))
      for (const { name } of running) await api.delete(`/api/v1/nodes/${name}`).catch(ignoreGone)
      running.length = 0
      groups.clear()
    },
    async stop() {
      await Promise.all(running.map((machine) => machine.stop()))
      life.abort()
      await cluster.stop()
    },
  }

  try {
    await follow<Node>('/api/v1/nodes', sawNode)
    await follow<Pod>(`/api/v1/namespaces/${NAMESPACE}/pods`, sawPod)
    if (env === null) return world
    const controller = await cluster.controller({
      env: {
        DROVER_VERIFY_MIN_READY: `${MIN_READY_SECONDS}s`,
        DROVER_VERIFY_TIMEOUT: `${VERIFY_TIMEOUT_SECONDS}s`,
        DROVER_STATUS_DELAY: '1s',
        ...env,
      },
    })
    return { ...world, controller }
  } catch (error) {
    await world.stop()
    throw error
  }
}

export function isReady({ status }: Node, version: string): boolean {
  return (
    status?.nodeInfo?.kubeletVersion === version &&
    status.conditions?.find(({ type }) => type === 'Ready')?.status === 'True'
  )
}

/**
 * Returns true when the API server no longer has the version from which a watch should continue.
 */
const isExpired = (error: unknown): boolean => {
  const { status, code } = (error ?? {}) as { readonly status?: unknown; readonly code?: unknown }
  return status === 410 || code === 410
}

function ignoreGone(error: unknown): void {
  if ((error as { status?: number }).status !== 404) throw error
}
