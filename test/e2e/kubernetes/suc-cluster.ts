/**
 * A cluster as SUC left it: installs the objects in `swapping/`, which the real SUC wrote, on a
 * real API server.
 */
import type { Json, JsonObject } from '../../../src/base/json.ts'
import type { Job } from '../../../src/kube/objects/types.ts'
import type { ImageProgram } from '../../../src/sandbox/machines/model.ts'
import { upgradeProgram } from '../../../src/sandbox/programs/upgrade.ts'
import {
  type Cluster,
  type ClusterOptions,
  JOBS,
  NAMESPACE,
  NEW,
  OLD,
  type Plan,
  PLANS,
  startCluster,
} from './cluster.ts'
import { type Moment, recorded } from '../../support/swapping/recorded.ts'

/** What SUC's manifests allow its Jobs, so that their `kubectl cordon` succeeds. */
const DRAINER = [
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: { name: 'drainer' },
    rules: [{ apiGroups: [''], resources: ['nodes'], verbs: ['get', 'patch'] }],
  },
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'drainer' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'drainer' },
    subjects: [{ kind: 'ServiceAccount', name: 'system-upgrade', namespace: NAMESPACE }],
  },
]

/**
 * Starts a cluster with SUC's CRD and agents in their recorded state, and creates the Plan and its
 * Jobs. Jobs that had not completed run again.
 */
export async function clusterOfSUC(moment: Moment, options: ClusterOptions = {}): Promise<Cluster> {
  const { plan, jobs, nodes } = recorded(moment)
  if (plan.spec.version !== NEW || nodes.some(({ version }) => version !== NEW && version !== OLD))
    throw new Error(
      `swapping/${moment}.json was recorded with other versions than ${OLD} and ${NEW}`,
    )
  const machine: ClusterOptions['machine'] = (spec) => ({
    ...spec,
    version: nodes.find(({ name }) => name === spec.name)?.version ?? spec.version,
  })
  const cluster = await startCluster({ ...options, agents: nodes.length, machine })
  try {
    await cluster.kubectl('replace', '-f', 'test/compatibility/vectors/suc/suc-crd.json')
    await cluster.apply(...DRAINER)
    for (const { name, labels, unschedulable } of nodes) {
      await cluster.api.mergePatch(`/api/v1/nodes/${name}`, { metadata: { labels } })
      if (unschedulable) await cluster.kubectl('cordon', name)
    }
    const { status, ...fresh } = plan
    const made = await cluster.api.create<Plan & JsonObject>(PLANS, fresh)
    await cluster.api.mergePatch(`${PLANS}/${plan.metadata.name}/status`, {
      status: status as unknown as Json,
    })
    for (const job of jobs) await bring(cluster, job, made.metadata.uid)
    return cluster
  } catch (error) {
    await cluster.stop()
    throw error
  }
}

const TIME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g

/**
 * Creates a completed Job with its status, but does not let it run. The times are set to now, or
 * its TTL would be over.
 */
async function bring({ api }: Cluster, { status, ...job }: Job, planUID: string): Promise<void> {
  const finished =
    status?.conditions?.some(({ type, status }) => type === 'Complete' && status === 'True') ===
    true
  const ownerReferences = job.metadata?.ownerReferences?.map((owner) => ({
    ...owner,
    uid: planUID,
  }))
  const metadata = { ...job.metadata, ownerReferences }
  await api.create(JOBS, { ...job, metadata, spec: { ...job.spec, suspend: finished } })
  if (!finished) return
  const path = `${JOBS}/${job.metadata?.name}`
  const now = `${new Date().toISOString().slice(0, 19)}Z`
  await api.mergePatch(`${path}/status`, {
    status: JSON.parse(JSON.stringify(status).replaceAll(TIME, now)) as Json,
  })
  await api.mergePatch(path, { spec: { suspend: false } })
}

/**
 * Holds the upgrade programs of all machines until `open` is called. `entered` counts them by
 * machine, whether held or not.
 */
export function holdUpgrades({ machines }: Cluster): {
  readonly entered: ReadonlyMap<string, number>
  open(): void
} {
  const entered = new Map<string, number>()
  let open = (): void => undefined
  const opened = new Promise<void>((resolve) => {
    open = resolve
  })
  const real = upgradeProgram('rke2')
  const program: ImageProgram = async (pod, machine, io) => {
    entered.set(machine.name, (entered.get(machine.name) ?? 0) + 1)
    await Promise.race([
      opened,
      new Promise((resolve) => io.killed.addEventListener('abort', resolve, { once: true })),
    ])
    return io.killed.aborted ? 143 : real(pod, machine, io)
  }
  machines.fleet.programs.set('rancher/rke2-upgrade', program)
  return { entered, open: () => open() }
}
