/** Reads objects with `list` only, because the controller's role and `drover-viewer` lack `get`. */
import { decodePolicy } from '../../api/decode-policy.ts'
import { policiesPath } from '../../api/names.ts'
import type { PolicyView } from '../../api/policy.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'

export const NODES_PATH = '/api/v1/nodes'

export const named = (name: string): Record<string, string> => ({
  fieldSelector: `metadata.name=${name}`,
})

/** Resolves with undefined if the caller lacks the permission. */
export const unlessForbidden = <T>(read: Promise<T>): Promise<T | undefined> =>
  read.catch((error: unknown) => {
    if (isForbidden(error)) return undefined
    throw error
  })

/** Empty without the CRD, and undefined without the permission. */
export function readPolicies(client: Client, namespace: string): Promise<PolicyView[] | undefined> {
  const path = policiesPath(namespace)
  return unlessForbidden(listReduced(client, path, decodePolicy)).catch((error: unknown) => {
    if (isNotFound(error)) return []
    throw error
  })
}
