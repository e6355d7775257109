/** Reads the controller's pods and its Lease. */
import { LABEL_CONTROLLER, LABEL_PLAN, LABEL_ROLE } from '../../api/names.ts'
import type { Settings } from '../../base/settings.ts'
import type { Client } from '../../kube/client/client.ts'
import { leasePath } from '../../kube/client/lease.ts'
import type { Deployment, Lease, Pod, ReplicaSet } from '../../kube/objects/types.ts'
import { DEPLOYMENT, unlessMissing } from './manifest.ts'

type Where = Pick<Settings, 'namespace' | 'name'>

export interface Leadership {
  /** Of any upgrade controller in the namespace. */
  readonly pods: readonly Pod[]
  /** Empty if the Lease is free. */
  readonly holder: string
}

export interface Replicas extends Leadership {
  readonly deployment: Deployment
  /** That of the current pod template. Undefined until Kubernetes has seen the template. */
  readonly replicaSet: ReplicaSet | undefined
}

const REVISION = 'deployment.kubernetes.io/revision'

export async function readLeadership(
  client: Client,
  { namespace, name }: Where,
): Promise<Leadership> {
  const labelSelector = `${LABEL_CONTROLLER},!${LABEL_PLAN},!${LABEL_ROLE}`
  const [{ items }, lease] = await Promise.all([
    client.list<Pod>(`/api/v1/namespaces/${namespace}/pods`, { query: { labelSelector } }),
    unlessMissing(client.get<Lease>(leasePath(namespace, name))),
  ])
  const pods = items.filter(
    ({ metadata, status }) =>
      metadata?.deletionTimestamp === undefined &&
      status?.phase !== 'Failed' &&
      status?.phase !== 'Succeeded',
  )
  return { pods, holder: lease?.spec?.holderIdentity ?? '' }
}

export async function readReplicas(client: Client, where: Where): Promise<Replicas> {
  const apps = `/apis/apps/v1/namespaces/${where.namespace}`
  const deployment = await client.get<Deployment>(`${apps}/deployments/${DEPLOYMENT}`)
  const { metadata = {}, status } = deployment
  const [{ items }, leadership] = await Promise.all([
    client.list<ReplicaSet>(`${apps}/replicasets`, { query: { labelSelector: LABEL_CONTROLLER } }),
    readLeadership(client, where),
  ])
  const isObserved = (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0)
  const current = items.find(
    (set) =>
      set.metadata?.ownerReferences?.some(({ uid }) => uid === metadata.uid) === true &&
      set.metadata.annotations?.[REVISION] === metadata.annotations?.[REVISION],
  )
  return { ...leadership, deployment, replicaSet: isObserved ? current : undefined }
}

/** A holder is `HOSTNAME_UUID`. With the host's network, the host name is the node's. */
export function leaderAmong({ pods, holder }: Leadership): Pod | undefined {
  const [hostname] = holder.split('_')
  return pods.find(
    ({ metadata, spec }) =>
      metadata?.name === hostname || (spec?.hostNetwork === true && spec.nodeName === hostname),
  )
}
