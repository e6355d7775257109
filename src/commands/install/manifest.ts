/** Names and addresses of the objects that `drover install` writes. */
import { DroverError } from '../../base/errors.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { ObjectMeta } from '../../kube/objects/types.ts'

export interface InstallObject {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: ObjectMeta & { readonly name: string }
  readonly [field: string]: unknown
}

export const DEPLOYMENT = 'drover'
/** The name of SUC's image, and that of both controllers in their labels and Lease. */
export const SUC_NAME = 'system-upgrade-controller'
export const SETTINGS_CONFIG_MAP = 'default-controller-env'
export const OWN_LABELS = { 'app.kubernetes.io/name': 'drover' } as const

export const isNamed = (
  { kind, metadata }: InstallObject,
  wantedKind: string,
  name: string,
): boolean => kind === wantedKind && metadata.name === name

export const kindAndName = ({ kind, metadata }: InstallObject): string => `${kind} ${metadata.name}`

export const groupPath = ({ apiVersion }: InstallObject): string =>
  apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`

/** The plural follows from the kind for all kinds in the manifests. */
export function installObjectPath(manifest: InstallObject): string {
  const { namespace, name } = manifest.metadata
  const scope = namespace === undefined ? '' : `/namespaces/${namespace}`
  const resource = `${manifest.kind.toLowerCase().replace(/y$/, 'ie')}s`
  return `${groupPath(manifest)}${scope}/${resource}/${name}`
}

export const unlessMissing = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch((error: unknown) => {
    if (isNotFound(error)) return undefined
    throw error
  })

export const deleteObject = (client: Client, object: InstallObject): Promise<unknown> =>
  unlessMissing(client.delete(installObjectPath(object), { propagationPolicy: 'Background' }))

/** `drover install` has changed nothing. */
export const cannotInstall = (message: string, hint: string): DroverError =>
  new DroverError('CannotInstall', message, { retry: 'never', hint })
