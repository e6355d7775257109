/** Measures what drains under `workloads: Protect` cost in a cluster that is full of pods. */
import type { Sandbox } from '../src/sandbox/cluster.ts'
import { apply, workloadObjects, type WorkloadSpec } from '../src/sandbox/standard-cluster.ts'
import { agentPlan, CONTROLLER, createWorld, NEW, OLD } from '../test/support/controller/harness.ts'
import { PROTECT } from '../test/support/controller/supervision-kit.ts'
import type { Figure } from './figure.ts'
import type { Shipped } from './shipped.ts'
import { complete, patch, PLAN_PATH, resume, watchedCluster } from './watched-cluster.ts'

export interface WorkloadBench {
  readonly nodes: number
  /** A multiple of 100. */
  readonly pods: number
  /** How many nodes the Plan selects. Up to 50 are drained at once. */
  readonly drained: number
}

const LIMIT_MB = 130
const ROLLOUT_MS = 600_000
const HOSTNAME = 'kubernetes.io/hostname'
const NAMESPACES = 20
/** The Deployments of each 100 pods. */
const REPLICAS = [1, 1, 2, 6, 30, 60]
/** More Deployments at once would delay the sandbox's heartbeats. */
const BATCH = 120

/** Brings a pod to about the size of a real one. */
const CONTAINER = {
  name: 'main',
  image: 'registry.example/app:1',
  env: Array.from({ length: 30 }, (_, n) => ({ name: `SETTING_${n}`, value: 'x'.repeat(80) })),
  readinessProbe: { initialDelaySeconds: 2 },
}

function deploymentsOf(prefix: string, pods: number, nodeSelector = {}): WorkloadSpec[] {
  return Array.from({ length: pods / 100 }).flatMap((_, group) =>
    REPLICAS.map((replicas, index) => ({
      name: `${prefix}-${group}-${index}`,
      namespace: `team-${group % NAMESPACES}`,
      replicas,
      template: { containers: [CONTAINER], nodeSelector },
    })),
  )
}

function drainOf(nodes: number) {
  const values = Array.from({ length: nodes }, (_, i) => `agent-${i + 1}`)
  const nodeSelector = { matchExpressions: [{ key: HOSTNAME, operator: 'In', values }] }
  return { drain: { force: true }, nodeSelector }
}

async function deploy(sandbox: Sandbox, workloads: readonly WorkloadSpec[]): Promise<void> {
  const isReady = ({ name, namespace, replicas }: WorkloadSpec): boolean => {
    const status = sandbox.server.peek('deployments', name, namespace)?.['status']
    return (status as { readyReplicas?: number } | undefined)?.readyReplicas === replicas
  }
  for (let n = 0; n < NAMESPACES; n++)
    await apply(sandbox, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: `team-${n}` } })
  for (let first = 0; first < workloads.length; first += BATCH) {
    const batch = workloads.slice(first, first + BATCH)
    for (const object of batch.flatMap(workloadObjects)) await apply(sandbox, object)
    if (!(await sandbox.run(() => batch.every(isReady), ROLLOUT_MS)))
      throw new Error('the pods did not become Ready')
    sandbox.server.forgetHistory()
  }
}

/** Returns the controller's requests and evictions since its start. */
async function finishRollout(sandbox: Sandbox): Promise<{ requests: number; moved: number }> {
  if (!(await sandbox.run(() => complete(sandbox), ROLLOUT_MS)))
    throw new Error('the rollout did not end')
  const evictions = sandbox.history.filter(
    ({ ref, status, dryRun }) => ref.subresource === 'eviction' && status < 300 && !dryRun,
  )
  if (evictions.length === 0) throw new Error('the rollout moved no pod')
  return { requests: sandbox.server.requests.total({ user: CONTROLLER }), moved: evictions.length }
}

export async function* measureDrainMemory(
  shipped: Shipped,
  { nodes, pods, drained }: WorkloadBench,
): AsyncGenerator<Figure> {
  const cluster = await watchedCluster({ ...shipped, env: { ...shipped.env, ...PROTECT } }, nodes)
  const { sandbox } = cluster
  try {
    await deploy(sandbox, deploymentsOf('app', pods))
    await patch(sandbox, PLAN_PATH, { spec: drainOf(drained) })
    const { controller } = await cluster.start()
    await resume(sandbox)
    const { requests, moved } = await finishRollout(sandbox)
    yield {
      name: `RSS while draining ${drained} of ${nodes} nodes, ${pods} pods, peak`,
      measured: controller.peakMB(),
      unit: ' MB',
      limit: LIMIT_MB,
    }
    yield { name: `requests for each of ${moved} moved pods`, measured: requests / moved, unit: '' }
  } finally {
    await cluster.stop()
  }
}

/** On virtual time, because the number of polls would otherwise depend on the machine's speed. */
export async function* measureDrainRequests(): AsyncGenerator<Figure> {
  const base = await countDrains(100, 0)
  const crowded = await countDrains(100, 1000)
  const larger = await countDrains(300, 0)
  yield { name: `requests to move ${base.moved} pods`, measured: base.requests, unit: '' }
  yield {
    name: 'the same beside 1000 pods that stay',
    measured: crowded.requests / base.requests,
    unit: ' times',
    limit: 1.1,
  }
  yield {
    name: `the same for ${larger.moved} pods`,
    measured: larger.requests / base.requests,
    unit: ' times',
    limit: larger.moved / base.moved,
  }
}

/** Drains two of the four nodes that run `near` pods. The `far` pods are on ten other nodes. */
async function countDrains(near: number, far: number) {
  const world = await createWorld({
    cluster: {
      servers: 1,
      agents: 13,
      machine: (spec) => ({
        ...spec,
        version: spec.role === 'server' ? NEW : OLD,
        labels: { pool: /^agent-[1-4]$/.test(spec.name) ? 'near' : 'far' },
      }),
      workloads: [
        ...deploymentsOf('near', near, { pool: 'near' }),
        ...deploymentsOf('far', far, { pool: 'far' }),
      ],
    },
  })
  try {
    world.controller('drover-1', PROTECT)
    await world.sandbox.run(() => false, 60_000)
    await world.apply(agentPlan({ ...drainOf(2), prepare: undefined }))
    return await finishRollout(world.sandbox)
  } finally {
    await world.stop()
  }
}
