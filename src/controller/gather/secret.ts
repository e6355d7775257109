/** Reads the Secrets that Plans name, and single values of the Secrets that policies name. */
import { LABEL_READABLE } from '../../api/names.ts'
import type { SecretKey } from '../../api/policy/gates-and-hooks.ts'
import { inNamespace, shellCommand } from '../../base/shell.ts'
import { isNotFound } from '../../kube/client/api-error.ts'
import type { Client, ReadOptions } from '../../kube/client/client.ts'
import type { Secret } from '../../kube/objects/types.ts'
import type { Reader, Sources } from './reader.ts'

export const secretReader = ({ client, settings }: Sources): Reader<'secret'> => ({
  async read({ about: name }) {
    try {
      return await client.get<Secret>(`/api/v1/namespaces/${settings.namespace}/secrets/${name}`)
    } catch (error) {
      if (isNotFound(error)) return null
      throw error
    }
  },
})

/**
 * A problem with a Secret that an operator can fix. The message never quotes the data of the
 * Secret.
 */
export class UnusableSecret extends Error {}

/**
 * Returns the decoded value of a key for a RolloutPolicy. Its author chooses where the value is
 * sent, so only Secrets with a label are used. Otherwise the permission to write policies would
 * include all Secrets of the namespace.
 * @throws UnusableSecret, ApiError or TransportError
 */
export async function readSecretKey(
  client: Client,
  namespace: string,
  { name, key }: SecretKey,
  options: ReadOptions,
): Promise<string> {
  const { metadata, data } = await client.get<Secret>(
    `/api/v1/namespaces/${namespace}/secrets/${encodeURIComponent(name)}`,
    options,
  )
  if (metadata?.labels?.[LABEL_READABLE] !== 'true') {
    const command = shellCommand(inNamespace('kubectl', namespace), [
      'label',
      'secret',
      name,
      `${LABEL_READABLE}=true`,
    ])
    throw new UnusableSecret(
      `Secret ${name} is not labeled for use by RolloutPolicies; label it with: ${command}`,
    )
  }
  const encoded = data?.[key]
  if (encoded === undefined) throw new UnusableSecret(`Secret ${name} has no key ${key}`)
  return Buffer.from(encoded, 'base64').toString('utf8')
}
