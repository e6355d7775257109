/**
 * Five HTTP applications, one for each way in which a drain can treat a workload.
 *
 * They are Ready in five seconds, and serve for five more after SIGTERM.
 */
import type { PodTemplateSpec, VolumeMount } from '../../../../src/kube/objects/types.ts'
import type { RealCluster } from '../cluster.ts'
import type { RealMachine } from '../machine.ts'
import { TRAFFIC_IMAGE } from '../prepared.ts'
import { until } from '../until.ts'

/** Its pods have local volumes, so they cannot move. */
export const STATEFUL_APPLICATION = 'stateful'
export const APPLICATION_NAMES = ['single', 'guarded', 'pair', 'trio', STATEFUL_APPLICATION]
export const LOCAL_FOLDER = '/srv'
export const APPLICATION_PORT = 8080
const STORAGE = { storage: '1Mi' }
const LOCAL_VOLUME = { storageClassName: 'local', accessModes: ['ReadWriteOnce'] }
export const LOCAL_CLAIM = { ...LOCAL_VOLUME, resources: { requests: STORAGE } }

/** Needs two agents. Resolves when all pods are Ready. */
export async function deployApplications(cluster: RealCluster): Promise<void> {
  const agents = cluster.machines.filter(({ role }) => role === 'agent')
  await applyAll(cluster, [
    ...APPLICATION_NAMES.map(service),
    ...agents.map(localVolume),
    statefulSet(STATEFUL_APPLICATION, agents.length),
    applicationDeployment('trio', 3),
    budget('trio', { maxUnavailable: 1 }),
    budget('guarded', { minAvailable: 1 }),
    ingress('trio'),
  ])
  await untilRolledOut(cluster, 'default', 'deployments,statefulsets')

  await onlyOn(cluster, 'server-1', async () => {
    await applyAll(cluster, [
      applicationDeployment('single', 1),
      applicationDeployment('guarded', 1),
      applicationDeployment('pair', 2),
    ])
    await untilRolledOut(cluster, 'default', 'deployments')
  })
}

/** Cordons the other nodes meanwhile. An affinity would also bind the pods' replacements. */
export async function onlyOn<T>(
  cluster: RealCluster,
  node: string,
  deploy: () => Promise<T>,
): Promise<T> {
  const others = cluster.machines.map(({ name }) => name).filter((name) => name !== node)
  await cluster.kubectl('cordon', ...others)
  const result = await deploy()
  await cluster.kubectl('uncordon', ...others)
  return result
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

export const applyAll = (cluster: RealCluster, items: readonly object[]): Promise<void> =>
  cluster.apply({ apiVersion: 'v1', kind: 'List', items })

const selectorOf = (app: string): object => ({ matchLabels: { app } })

const template = (app: string, volumeMounts: VolumeMount[] = []): PodTemplateSpec => ({
  metadata: { labels: { app } },
  spec: {
    containers: [
      {
        name: 'application',
        image: TRAFFIC_IMAGE,
        ports: [{ containerPort: APPLICATION_PORT }],
        resources: { requests: { cpu: '20m' } },
        readinessProbe: {
          httpGet: { port: APPLICATION_PORT },
          periodSeconds: 1,
          timeoutSeconds: 3,
        },
        volumeMounts,
      },
    ],
  },
})

export const applicationDeployment = (name: string, replicas: number): object => ({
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
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: LOCAL_CLAIM }],
  },
})

export function localVolume({ name }: RealMachine): object {
  const onMachine = { key: 'kubernetes.io/hostname', operator: 'In', values: [name] }
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name },
    spec: {
      ...LOCAL_VOLUME,
      capacity: STORAGE,
      local: { path: LOCAL_FOLDER },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onMachine] }] } },
    },
  }
}

export const service = (name: string): object => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 80, targetPort: APPLICATION_PORT }] },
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
