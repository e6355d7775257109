import type { Json } from '../base/json.ts'
import type { DeploymentStrategy, PodDisruptionBudget, PodSpec } from '../kube/objects/types.ts'
import { messageIn } from './client.ts'
import type { Sandbox } from './cluster.ts'
import { LOCAL_STORAGE_CLASS } from './controllers/local-volumes.ts'
import type { MachineSpec } from './machines/model.ts'

export interface WorkloadSpec {
  readonly name: string
  /** Default `default`. */
  readonly namespace?: string
  readonly replicas: number
  /** Besides `app`. */
  readonly labels?: Readonly<Record<string, string>>
  /** Default `Deployment`; a DaemonSet ignores `replicas`. */
  readonly kind?: 'Deployment' | 'DaemonSet' | 'StatefulSet'
  /** Gives each pod of a StatefulSet a volume that pins it to its first node. */
  readonly localVolume?: boolean
  /** For a Deployment. Default: a new template replaces all pods at once. */
  readonly strategy?: DeploymentStrategy
  /** Either of the two creates a PodDisruptionBudget of the same name. */
  readonly minAvailable?: number | string
  readonly maxUnavailable?: number | string
  /**
   * Time from a container's start to Ready, in milliseconds; a multiple of 1000. Default: a random
   * 1–3 s.
   */
  readonly readyAfterMs?: number
  /** terminationGracePeriodSeconds. Default 30. */
  readonly graceSeconds?: number
  /** Required anti-affinity by hostname: at most one pod per node. */
  readonly spread?: boolean
  /** Adds an emptyDir volume, which a drain refuses by default. */
  readonly emptyDir?: boolean
  /** Overrides fields of the pod template's spec. */
  readonly template?: Partial<PodSpec>
}

export interface StandardClusterOptions {
  /** Default 3. */
  readonly servers?: number
  /** Default 3. */
  readonly agents?: number
  /** Default `v1.33.3+rke2r1`. */
  readonly version?: string
  /** Name of the i-th server or agent, from 1. Default `server-1`… and `agent-1`…. */
  readonly serverName?: (i: number) => string
  readonly agentName?: (i: number) => string
  readonly workloads?: readonly WorkloadSpec[]
  /** Changes the spec of each machine before it is created. */
  readonly machine?: (spec: MachineSpec) => MachineSpec
}

/** Longest time until the cluster is ready, in milliseconds. */
const READY_MS = 300_000

/**
 * Fills a sandbox with the namespaces `system-upgrade` and `cattle-system`, their ServiceAccounts,
 * machines and workloads. Lets time pass until all Nodes and all pods of the workloads are Ready,
 * and throws when they are not within five minutes.
 */
export async function standardCluster(
  sandbox: Sandbox,
  options: StandardClusterOptions = {},
): Promise<void> {
  const version = options.version ?? 'v1.33.3+rke2r1'
  const spec = (role: 'server' | 'agent', name: string): MachineSpec => {
    const made: MachineSpec = { name, role, version }
    return options.machine?.(made) ?? made
  }
  const machines = [
    ...range(options.servers ?? 3).map((i) =>
      sandbox.machine(spec('server', options.serverName?.(i) ?? `server-${i}`)),
    ),
    ...range(options.agents ?? 3).map((i) =>
      sandbox.machine(spec('agent', options.agentName?.(i) ?? `agent-${i}`)),
    ),
  ]
  const objects = [
    ...['system-upgrade', 'cattle-system'].flatMap(namespaceObjects),
    ...[...new Set(options.workloads?.flatMap(({ namespace }) => namespace ?? []))].map((name) => ({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name },
    })),
    ...(options.workloads ?? []).flatMap(workloadObjects),
  ]
  const workloads = options.workloads ?? []
  await sandbox.finish(applyAll(sandbox, objects), READY_MS)
  let up = 0
  const ready = await sandbox.run(() => {
    // This runs after every timer, so machines that are ready are not checked again.
    while (machines[up]?.ready === true) up++
    return (
      up === machines.length && workloads.every((workload) => isWorkloadReady(sandbox, workload))
    )
  }, READY_MS)
  if (!ready)
    throw new Error(
      `the cluster did not become ready: ${machines.filter((machine) => !machine.ready).length} of ${machines.length} nodes are not ready`,
    )
}

async function applyAll(sandbox: Sandbox, objects: readonly ApplyObject[]): Promise<void> {
  for (const object of objects) await apply(sandbox, object)
}

function isWorkloadReady(sandbox: Sandbox, workload: WorkloadSpec): boolean {
  const kind = workload.kind ?? 'Deployment'
  const object = sandbox.server.peek(
    `${pluralOf(kind)}.apps`,
    workload.name,
    workload.namespace ?? 'default',
  )
  const status = (object as { status?: Readonly<Record<string, number>> } | undefined)?.status
  if (kind !== 'DaemonSet') return (status?.['readyReplicas'] ?? 0) >= workload.replicas
  return (
    (status?.['desiredNumberScheduled'] ?? 0) > 0 &&
    status?.['numberReady'] === status?.['desiredNumberScheduled']
  )
}

/**
 * Creates any object as `admin`. An existing object is left as it is. Throws with the server's
 * message when the request is refused.
 */
export async function apply(sandbox: Pick<Sandbox, 'as'>, object: ApplyObject): Promise<void> {
  const { apiVersion, kind, metadata } = object
  const root = apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`
  const scope = metadata.namespace === undefined ? '' : `/namespaces/${metadata.namespace}`
  const path = `${root}${scope}/${pluralOf(kind)}`
  const { status, body } = await sandbox
    .as('admin')
    .send({ method: 'POST', path, body: object as unknown as Json }, new AbortController().signal)
  if (status >= 300 && status !== 409)
    throw new Error(`cannot create ${kind} ${metadata.name} (status ${status}): ${messageIn(body)}`)
}

export interface ApplyObject {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly namespace?: string
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string>>
  }
}

/** Returns the resource name of a kind: its English plural in lower case. */
function pluralOf(kind: string): string {
  const lower = kind.toLowerCase()
  if (lower.endsWith('y')) return `${lower.slice(0, -1)}ies`
  return lower.endsWith('s') ? `${lower}es` : `${lower}s`
}

function namespaceObjects(name: string): readonly ApplyObject[] {
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name } },
    ...['default', 'system-upgrade', 'system-upgrade-controller', 'system-agent-upgrader'].map(
      (account) => ({
        apiVersion: 'v1',
        kind: 'ServiceAccount',
        metadata: { name: account, namespace: name },
      }),
    ),
  ]
}

/** Returns the workload's object and its PodDisruptionBudget, if it has one. */
export function workloadObjects(workload: WorkloadSpec): readonly ApplyObject[] {
  const { name } = workload
  const namespace = workload.namespace ?? 'default'
  const labels = { app: name, ...workload.labels }
  const container = {
    name: 'main',
    image: 'registry.example/app:1',
    ...(workload.readyAfterMs === undefined
      ? {}
      : { readinessProbe: { initialDelaySeconds: workload.readyAfterMs / 1000 } }),
    ...(workload.emptyDir === true
      ? { volumeMounts: [{ name: 'scratch', mountPath: '/scratch' }] }
      : {}),
  }
  const template = {
    metadata: { labels },
    spec: {
      containers: [container],
      terminationGracePeriodSeconds: workload.graceSeconds ?? 30,
      ...(workload.emptyDir === true ? { volumes: [{ name: 'scratch', emptyDir: {} }] } : {}),
      ...(workload.spread === true
        ? {
            affinity: {
              podAntiAffinity: {
                requiredDuringSchedulingIgnoredDuringExecution: [
                  { labelSelector: { matchLabels: labels }, topologyKey: 'kubernetes.io/hostname' },
                ],
              },
            },
          }
        : {}),
      ...workload.template,
    },
  }
  const metadata = { name, namespace, labels }
  const selector = { matchLabels: labels }
  const body = {
    apiVersion: 'apps/v1',
    kind: workload.kind ?? 'Deployment',
    metadata,
    spec: { ...fieldsOfKind(workload), selector, template },
  }
  if (workload.minAvailable === undefined && workload.maxUnavailable === undefined) return [body]
  const budget: PodDisruptionBudget & ApplyObject = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata,
    spec: {
      selector,
      ...(workload.minAvailable === undefined ? {} : { minAvailable: workload.minAvailable }),
      ...(workload.maxUnavailable === undefined ? {} : { maxUnavailable: workload.maxUnavailable }),
    },
  }
  return [body, budget]
}

const LOCAL_CLAIM = {
  metadata: { name: 'data' },
  spec: {
    storageClassName: LOCAL_STORAGE_CLASS,
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
  },
}

function fieldsOfKind({ kind, name, replicas, localVolume, strategy }: WorkloadSpec): object {
  if (kind === 'DaemonSet') return {}
  if (kind === 'StatefulSet')
    return { replicas, serviceName: name, volumeClaimTemplates: localVolume ? [LOCAL_CLAIM] : [] }
  return strategy === undefined ? { replicas } : { replicas, strategy }
}

function range(count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => i + 1)
}
