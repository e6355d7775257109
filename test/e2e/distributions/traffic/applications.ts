/** Five HTTP applications, one for each way in which a drain can treat a workload. */
import type { PodTemplateSpec, VolumeMount } from '../../../../src/kube/objects/types.ts'
import type { RealCluster } from '../cluster.ts'
import type { RealMachine } from '../machine.ts'
import { TRAFFIC_IMAGE } from '../prepared.ts'
import { until } from '../until.ts'

/** Its pods have local volumes, so they cannot move. */
export const STATEFUL_APPLICATION = 'stateful'
export const APPLICATION_NAMES = ['single', 'guarded', 'pair', 'trio', STATEFUL_APPLICATION]
const PORT = 8080
const STORAGE = { storage: '1Mi' }
const LOCAL_VOLUME = { storageClassName: 'local', accessModes: ['ReadWriteOnce'] }

/** Needs two agents. Resolves when all pods are Ready. */
export async function deployApplications(cluster: RealCluster): Promise<void> {
  const agents = cluster.machines.filter(({ role }) => role === 'agent')
  await applyAll(cluster, [
    ...APPLICATION_NAMES.map(service),
    ...agents.map(localVolume),
    statefulSet(STATEFUL_APPLICATION, agents.length),
    deployment('trio', 3),
    budget('trio', { maxUnavailable: 1 }),
    budget('guarded', { minAvailable: 1 }),
    ingress('trio'),
  ])
  await untilRolledOut(cluster, 'default', 'deployments,statefulsets')

  // An affinity would also bind the replacements, so cordons put these on the first server.
  const others = cluster.machines.slice(1).map(({ name }) => name)
  await cluster.kubectl('cordon', ...others)
  await applyAll(cluster, [
    deployment('single', 1),
    deployment('guarded', 1),
    deployment('pair', 2),
  ])
  await untilRolledOut(cluster, 'default', 'deployments')
  await cluster.kubectl('uncordon', ...others)
}

/** Only `workloads: Protect` can drain the only pod under `minAvailable: 1`. */
export async function deleteBlockingBudget(cluster: RealCluster): Promise<void> {
  await cluster.kubectl('delete', 'poddisruptionbudget', 'guarded')
}

export async function untilRolledOut(
  cluster: RealCluster,
  namespace: string,
  workloads: string,
): Promise<void> {
  await until(`the pods of ${workloads} in ${namespace} are Ready`, () =>
    cluster.kubectl('rollout', 'status', workloads, `--namespace=${namespace}`, '--timeout=15s'),
  )
}

const applyAll = (cluster: RealCluster, items: readonly object[]): Promise<void> =>
  cluster.apply({ apiVersion: 'v1', kind: 'List', items })

const selectorOf = (app: string): object => ({ matchLabels: { app } })

const template = (app: string, volumeMounts: VolumeMount[] = []): PodTemplateSpec => ({
  metadata: { labels: { app } },
  spec: {
    containers: [
      {
        name: 'application',
        image: TRAFFIC_IMAGE,
        ports: [{ containerPort: PORT }],
        resources: { requests: { cpu: '20m' } },
        readinessProbe: { httpGet: { port: PORT }, periodSeconds: 1, timeoutSeconds: 3 },
        volumeMounts,
      },
    ],
  },
})

const deployment = (name: string, replicas: number): object => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name },
  spec: { replicas, selector: selectorOf(name), template: template(name) },
})

const statefulSet = (name: string, replicas: number): object => ({
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name },
  spec: {
    replicas,
    serviceName: name,
    selector: selectorOf(name),
    template: template(name, [{ name: 'data', mountPath: '/data' }]),
    volumeClaimTemplates: [
      { metadata: { name: 'data' }, spec: { ...LOCAL_VOLUME, resources: { requests: STORAGE } } },
    ],
  },
})

function localVolume({ name }: RealMachine): object {
  const onMachine = { key: 'kubernetes.io/hostname', operator: 'In', values: [name] }
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name },
    spec: {
      ...LOCAL_VOLUME,
      capacity: STORAGE,
      local: { path: '/srv' },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onMachine] }] } },
    },
  }
}

const service = (name: string): object => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 80, targetPort: PORT }] },
})

const budget = (name: string, limit: object): object => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name },
  spec: { selector: selectorOf(name), ...limit },
})

function ingress(name: string): object {
  const backend = { service: { name, port: { number: 80 } } }
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name },
    spec: { rules: [{ http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }] },
  }
}
