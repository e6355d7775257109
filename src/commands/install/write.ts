/** Makes the changes of an installation. Each can be repeated. */
import { DroverError, messageOf } from '../../base/errors.ts'
import { ApiError } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { INSTALL_FIELD_MANAGER } from './field-owners.ts'
import {
  cannotInstall,
  deleteObject,
  type InstallObject,
  kindAndName,
  installObjectPath,
} from './manifest.ts'
import type { ObjectChange } from './propose.ts'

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

/** Returns the objects as they are stored, which a mutating webhook may have changed. */
export async function writeChanges(
  client: Client,
  changes: readonly ObjectChange[],
): Promise<InstallObject[]> {
  const options = { fieldManager: INSTALL_FIELD_MANAGER }
  const stored: InstallObject[] = []
  for (const { action, object } of changes) {
    try {
      if (action === 'delete' || action === 'replace') await deleteObject(client, object)
      if (action !== 'delete')
        stored.push(await client.apply<InstallObject>(installObjectPath(object), object, options))
    } catch (cause) {
      throw installUnfinished(`cannot ${action} ${kindAndName(object)}: ${messageOf(cause)}`, cause)
    }
  }
  return stored
}

export const installUnfinished = (message: string, cause?: unknown): DroverError =>
  new DroverError('InstallUnfinished', message, {
    retry: 'never',
    cause,
    hint: 'The installation is incomplete. Run the command again to continue',
  })
