/** Makes the changes of an installation. Each can be repeated. */
import type { Pod } from 'kubernetes-types/core/v1.d.ts'
import type { Clock } from '../../base/clock.ts'
import { DroverError, messageOf } from '../../base/errors.ts'
import { ApiError } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { INSTALL_FIELD_MANAGER } from './field-owners.ts'
import { cannotInstall, deleteObject, kindAndName, installObjectPath } from './manifest.ts'
import type { ObjectChange } from './propose.ts'
import type { Controller } from './survey.ts'

const POLL_MS = 1000
/** Twice the default grace period of a pod. */
const STOP_MS = 60_000

/** Objects in a namespace that does not exist yet cannot be tried. */
export async function dryRunChanges(
  client: Client,
  changes: readonly ObjectChange[],
): Promise<void> {
  const created = changes.find(
    ({ action, object }) => action === 'create' && object.kind === 'Namespace',
  )?.object.metadata.name
  for (const { action, object } of changes) {
    if (action !== 'create' && action !== 'update') continue
    if (created !== undefined && object.metadata.namespace === created) continue
    try {
      await client.apply(installObjectPath(object), object, {
        fieldManager: INSTALL_FIELD_MANAGER,
        dryRun: true,
      })
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      throw cannotInstall(
        `the API server refuses ${kindAndName(object)}: ${error.serverMessage}`,
        'Nothing was changed. Installing needs the cluster-admin role, and admission policies that allow these objects',
      )
    }
  }
}

export async function writeChanges(
  client: Client,
  changes: readonly ObjectChange[],
): Promise<void> {
  for (const { action, object } of changes) {
    try {
      if (action === 'delete' || action === 'replace') await deleteObject(client, object)
      if (action !== 'delete')
        await client.apply(installObjectPath(object), object, {
          fieldManager: INSTALL_FIELD_MANAGER,
        })
    } catch (cause) {
      throw unfinished(`cannot ${action} ${kindAndName(object)}: ${messageOf(cause)}`, cause)
    }
  }
}

/** Waits for its pods too, because SUC takes no Lease by default, and would work beside Drover. */
export async function stopSuc(
  client: Client,
  clock: Clock,
  { namespace, name, replicas }: Controller,
  signal: AbortSignal,
): Promise<void> {
  const scale = `/apis/apps/v1/namespaces/${namespace}/deployments/${name}/scale`
  const { status } = await (replicas === 0
    ? client.get<Scale>(scale)
    : client.mergePatch<Scale>(scale, { spec: { replicas: 0 } }))
  const deadline = clock.mono() + STOP_MS
  for (;;) {
    const [pod] = await listReduced(client, `/api/v1/namespaces/${namespace}/pods`, replicaName, {
      query: { labelSelector: status.selector },
    })
    if (pod === undefined) return
    if (clock.mono() >= deadline)
      throw unfinished(`pod ${pod} of system-upgrade-controller has not stopped in a minute`)
    await clock.sleep(POLL_MS, signal)
  }

  /** SUC's selector also matches the pods of its Jobs, and those of Drover. */
  function replicaName({ metadata, status: state }: Pod): string | undefined {
    const hash = metadata?.labels?.['pod-template-hash']
    const isReplica = metadata?.ownerReferences?.some((owner) => owner.name === `${name}-${hash}`)
    const hasEnded = state?.phase === 'Failed' || state?.phase === 'Succeeded'
    return isReplica === true && !hasEnded ? metadata?.name : undefined
  }
}

interface Scale {
  readonly status: { readonly selector: string }
}

const unfinished = (message: string, cause?: unknown): DroverError =>
  new DroverError('InstallUnfinished', message, {
    retry: 'never',
    cause,
    hint: 'The installation is incomplete. Run the command again to continue',
  })
