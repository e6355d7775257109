/**
 * Keeps a new replica idle beside the controller that it replaces. Leader election would not keep
 * the two apart, because it is optional in SUC.
 */
import { messageOf } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { Deployment, Pod } from '../../kube/objects/types.ts'

type Replaced = Pick<Settings, 'namespace' | 'replaces'>

const POLL_MS = 2_000

/**
 * Names a Deployment that wants replicas, or else one of their pods that has not ended. Undefined
 * once all have stopped.
 */
export async function findStillRunning(
  client: Client,
  { namespace, replaces }: Replaced,
): Promise<string | undefined> {
  const [deployment] = await listReduced(
    client,
    `/apis/apps/v1/namespaces/${namespace}/deployments`,
    ({ metadata: { name = '' } = {}, spec }: Deployment) =>
      replaces.includes(name) && spec?.replicas !== 0 ? `Deployment ${name}` : undefined,
  )
  if (deployment !== undefined) return deployment
  const [pod] = await listReduced(client, `/api/v1/namespaces/${namespace}/pods`, (raw: Pod) =>
    replaces.some((name) => isLiveReplica(raw, name)) ? `pod ${raw.metadata?.name}` : undefined,
  )
  return pod
}

/** SUC's selector also matches the pods of its Jobs, and those of Drover. */
export function isLiveReplica({ metadata, status }: Pod, deployment: string): boolean {
  if (status?.phase === 'Failed' || status?.phase === 'Succeeded') return false
  const replicaSet = `${deployment}-${metadata?.labels?.['pod-template-hash']}`
  // A kubelet can create a pod that its Node owns, and may have chosen that Node's name.
  const owners = metadata?.ownerReferences ?? []
  return owners.some(({ kind, name }) => kind === 'ReplicaSet' && name === replicaSet)
}

/**
 * Like the wait for the Lease, this lasts for as long as the other controller does the work.
 * @param onStandby called when the API server has answered that the other controller still runs
 */
export async function standByUntilReplaced(
  { clock, log }: Process,
  client: Client,
  settings: Replaced,
  onStandby: () => void,
  signal: AbortSignal,
): Promise<void> {
  let reported: string | undefined
  while (!signal.aborted) {
    try {
      const running = await findStillRunning(client, settings)
      if (running === undefined) return
      if (running !== reported) log.info('waiting for the replaced controller to stop', { running })
      reported = running
      onStandby()
    } catch (error) {
      if (signal.aborted) return
      log.warn('cannot check whether the replaced controller runs', { error: messageOf(error) })
    }
    await clock.sleep(POLL_MS, signal).catch(() => undefined)
  }
}
