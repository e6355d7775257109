/** Patches a Node: its labels, its node record and `spec.unschedulable`, in one request. */
import { ANNOTATION_HOOK, ANNOTATION_RECORD, LABEL_IN_FLIGHT } from '../../api/names.ts'
import { formatRecord } from '../../api/state/record.ts'
import { messageOf } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import { isConflict } from '../../kube/client/api-error.ts'
import { type ActionOf, PATCH_OPTIONS, type WriteContext, writeThrough } from './write.ts'

export async function sendNodePatch(
  context: WriteContext,
  action: ActionOf<'patchNode' | 'labelNode'>,
): Promise<void> {
  const { client, caches } = context
  const inProgressLabel =
    action.is === 'patchNode'
      ? { [LABEL_IN_FLIGHT]: action.record.work === undefined ? null : 'true' }
      : {}
  const patch = {
    metadata: {
      uid: action.uid,
      resourceVersion: action.resourceVersion,
      labels: { ...action.labels, ...inProgressLabel },
      ...(action.is === 'patchNode'
        ? {
            annotations: {
              [ANNOTATION_RECORD]: formatRecord(action.record),
              ...hookAnnotation(action),
            },
          }
        : {}),
    },
    ...(action.is === 'patchNode' && action.unschedulable !== undefined
      ? { spec: { unschedulable: action.unschedulable ? true : null } }
      : {}),
  }
  try {
    await writeThrough(caches.nodes, () =>
      client.mergePatch(`/api/v1/nodes/${action.node}`, patch, PATCH_OPTIONS),
    )
  } catch (error) {
    if (isConflict(error)) await refreshNode(context, action.node)
    throw error
  }
}

/**
 * A conflict shows that the cache is stale, perhaps because the response to our own last write was
 * lost. With a silent watch it could stay stale for minutes, and pods would be evicted from a node
 * that was already released.
 */
async function refreshNode({ process, client, caches }: WriteContext, name: string): Promise<void> {
  const { lists } = caches.nodes
  try {
    const { items } = await client.list<JsonObject>('/api/v1/nodes', {
      query: { fieldSelector: `metadata.name=${name}` },
    })
    for (const node of items) caches.nodes.wrote(node, lists)
  } catch (error) {
    process.log.debug('cannot reread the Node after an update conflict', {
      node: name,
      error: messageOf(error),
    })
  }
}

const hookAnnotation = ({ hook }: ActionOf<'patchNode'>) =>
  hook === undefined ? {} : { [ANNOTATION_HOOK]: hook }
