/**
 * Reads what is left of a deleted Plan. The names and UIDs come from a node's record, which its
 * kubelet can write, so they are checked before they become part of a request.
 */
import { LABEL_NODE, plansPath } from '../../api/names.ts'
import type { Client } from '../../kube/client/client.ts'
import type { ObjectMeta } from '../../kube/objects/types.ts'
import { podView } from '../watch/views.ts'
import { readNamespace } from './namespace.ts'
import type { Reader, Sources } from './reader.ts'

interface Listed {
  readonly metadata?: ObjectMeta
}

const isName = (text: string): boolean => /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/.test(text)

/**
 * Nothing can be created in a namespace that is being deleted, and everything in it is about to be
 * deleted.
 */
async function namespaceState(
  client: Client,
  name: string,
): Promise<'Active' | 'Terminating' | 'Gone'> {
  const found = isName(name) ? await readNamespace(client, name) : undefined
  return found === undefined
    ? 'Gone'
    : found.metadata?.deletionTimestamp === undefined
      ? 'Active'
      : 'Terminating'
}

export const planDeletedReader = ({ client }: Sources): Reader<'planDeleted'> => ({
  async read({ plan, uid }) {
    const [namespace = '', name = ''] = plan.split('/')
    if (!isName(name) || (await namespaceState(client, namespace)) !== 'Active') return true
    // A list, because Drover may get Plans only in its own namespace.
    const query = { fieldSelector: `metadata.name=${name}` }
    const { items } = await client.list<Listed>(plansPath(namespace), { query })
    return !items.some(
      ({ metadata }) => metadata?.uid === uid && metadata.deletionTimestamp === undefined,
    )
  },
})

export const jobReader = ({ client, settings }: Sources): Reader<'job'> => ({
  brief: true,
  async read({ namespace, node, jobUID }) {
    const namespacePhase =
      isName(jobUID) && jobUID.length <= 63 ? await namespaceState(client, namespace) : 'Gone'
    if (namespacePhase === 'Gone') return { state: 'Gone', pods: [] }
    if (namespace === settings.namespace) {
      const query = { labelSelector: `${LABEL_NODE}=${node}` }
      const { items } = await client.list<Listed>(`/apis/batch/v1/namespaces/${namespace}/jobs`, {
        query,
      })
      if (items.some(({ metadata }) => metadata?.uid === jobUID))
        return { state: 'Exists', pods: [] }
    }
    // The pods are read last: a Job that was gone before cannot have created another one.
    const { items } = await client.list(`/api/v1/namespaces/${namespace}/pods`, {
      query: { labelSelector: `controller-uid=${jobUID}` },
    })
    const pods = items
      .flatMap((raw) => podView(raw) ?? [])
      .filter(({ labels }) => labels[LABEL_NODE] === node)
    return {
      state:
        namespace === settings.namespace || namespacePhase === 'Terminating' ? 'Gone' : 'Unknown',
      pods,
    }
  },
})
