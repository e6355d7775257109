import type { ConfigMap, ServiceAccount } from '../../kube/objects/types.ts'
import { CONFIG_MAPS, type Meta, type ServedKind, SERVICE_ACCOUNTS } from '../kinds.ts'
import { watchCache } from '../watch-cache.ts'
import type { ControllerContext } from './context.ts'

const ROOT_CA = 'kube-root-ca.crt'

/**
 * Keeps the service account `default` and the cluster's CA certificate in every namespace, and
 * recreates them when they are deleted.
 */
export function startAccounts(context: ControllerContext): void {
  keepInEveryNamespace<ServiceAccount>(context, SERVICE_ACCOUNTS, 'default', {})
  // The sandbox has no TLS, so nothing reads the certificate.
  keepInEveryNamespace<ConfigMap>(context, CONFIG_MAPS, ROOT_CA, { data: { 'ca.crt': '' } })
}

function keepInEveryNamespace<T extends Meta>(
  context: ControllerContext,
  kind: ServedKind,
  name: string,
  content: object,
): void {
  const { client, namespaces } = context
  const existing = watchCache<T>(client, kind, { fieldSelector: `metadata.name=${name}` })
  const queue = context.queue(`every namespace's ${kind.kind}`, async (namespace) => {
    const home = namespaces.get(namespace)
    if (
      home === undefined ||
      home.metadata.deletionTimestamp !== undefined ||
      existing.get(`${namespace}/${name}`) !== undefined
    )
      return undefined
    const answer = await client.create<Meta>(kind, { metadata: { name, namespace }, ...content })
    if (
      answer.is === 'Failed' &&
      answer.status !== 409 &&
      answer.status !== 403 &&
      answer.status !== 404
    )
      throw new Error(answer.message)
    return undefined
  })
  namespaces.onChange(({ after }) => {
    if (after !== undefined) queue.add(after.metadata.name)
  })
  existing.onChange(({ before, after }) => {
    if (after === undefined) queue.add(before?.metadata.namespace ?? '')
  })
  existing.start()
}
