import type { CustomResourceDefinition, Namespace } from '../../kube/objects/types.ts'
import { UnusableAnswer } from '../client.ts'
import {
  BUDGETS,
  CONFIG_MAPS,
  CUSTOM_RESOURCE_DEFINITIONS,
  DAEMON_SETS,
  DEPLOYMENTS,
  EVENTS,
  isTerminal,
  JOBS,
  LEASES,
  type Meta,
  NAMESPACES,
  objectKey,
  PODS,
  REPLICA_SETS,
  SECRETS,
  type ServedKind,
  SERVICE_ACCOUNTS,
  type Stored,
} from '../kinds.ts'
import { watchCache } from '../watch-cache.ts'
import type { ControllerContext } from './context.ts'

/** How long pods of a deleted node are kept (source: kube pod garbage collector). */
const POD_GC_MS = 40_000

/** Marks pods that are bound to deleted Nodes as failed and removes them. */
export function startPodGarbageCollector(context: ControllerContext): void {
  const { client, pods, nodes } = context
  const queue = context.queue('pod-gc', async (name) => {
    if (nodes.get(name) !== undefined) return undefined
    for (const pod of pods.by('node', name)) {
      if (!isTerminal(pod)) {
        const status = {
          phase: 'Failed',
          reason: 'NodeLost',
          message: 'PodGC: node no longer exists',
        }
        await client.update(PODS, pod, { status }, { subresource: 'status' })
      }
      await client.remove(PODS, pod, { graceSeconds: 0 })
    }
    return undefined
  })
  nodes.onChange(({ before, after }) => {
    if (after === undefined && before !== undefined) queue.addAfter(before.metadata.name, POD_GC_MS)
  })
  pods.onChange(({ before, after }) => {
    const node = after?.spec?.nodeName
    if (node !== undefined && before?.spec?.nodeName === undefined && nodes.get(node) === undefined)
      queue.addAfter(node, POD_GC_MS)
  })
}

/**
 * Deletes everything in a namespace that is being deleted, custom resources included, and then
 * removes the namespace's finalizers.
 */
export function startNamespaces(context: ControllerContext): void {
  const { client, namespaces } = context
  const kinds: ServedKind[] = [
    DEPLOYMENTS,
    DAEMON_SETS,
    REPLICA_SETS,
    JOBS,
    BUDGETS,
    SECRETS,
    CONFIG_MAPS,
    SERVICE_ACCOUNTS,
    LEASES,
    EVENTS,
  ]
  watchCustomKinds(context, (kind) => {
    if (kind.namespaced) kinds.unshift(kind)
  })
  const itemsOf = async (kind: ServedKind, namespace: string): Promise<readonly Stored<Meta>[]> => {
    try {
      return (await client.list(kind, namespace)).items
    } catch (error) {
      // The CustomResourceDefinition is gone, and all objects of its kind with it.
      if (error instanceof UnusableAnswer && error.status === 404) return []
      throw error
    }
  }
  const queue = context.queue('namespace', async (name) => {
    const namespace = namespaces.get(name)
    if (namespace?.metadata.deletionTimestamp === undefined) return undefined
    // Other objects stay until the last pod is gone (source: OrderedNamespaceDeletion, the default
    // since Kubernetes 1.33).
    for (const group of [[PODS], kinds]) {
      let left = 0
      for (const kind of group) {
        for (const object of await itemsOf(kind, name)) {
          left++
          if (object.metadata.deletionTimestamp === undefined) await client.remove(kind, object)
        }
      }
      if (left > 0) return 500
    }
    const answer = await client.replace<Namespace>(
      NAMESPACES,
      { ...namespace, spec: { finalizers: [] } },
      'finalize',
    )
    if (answer.is === 'Failed' && answer.status !== 404)
      throw new Error(`cannot finalize namespace ${name}: ${answer.message}`)
    return undefined
  })
  namespaces.onChange(({ after }) => {
    if (after?.metadata.deletionTimestamp !== undefined) queue.add(objectKey(after))
  })
}

/** Calls `found` once for each custom resource kind, with its storage version. */
export function watchCustomKinds(
  context: ControllerContext,
  found: (kind: ServedKind) => void,
): void {
  const seen = new Set<string>()
  const definitions = watchCache<CustomResourceDefinition>(
    context.client,
    CUSTOM_RESOURCE_DEFINITIONS,
  )
  definitions.onChange(({ after }) => {
    const version = after?.spec.versions.find(({ storage }) => storage)?.name
    const established =
      after?.status?.conditions?.some(
        ({ type, status }) => type === 'Established' && status === 'True',
      ) ?? false
    if (
      after === undefined ||
      version === undefined ||
      !established ||
      seen.has(after.metadata.name)
    )
      return
    seen.add(after.metadata.name)
    found({
      apiVersion: `${after.spec.group}/${version}`,
      kind: after.spec.names.kind,
      plural: after.spec.names.plural,
      namespaced: after.spec.scope === 'Namespaced',
    })
  })
  definitions.start()
}
