/**
 * Lists the pods of a node. Before Kubernetes 1.31, a consistent list makes etcd read every pod of
 * the cluster, so repeated lists are served from the API server's watch cache, which has an index
 * by node.
 */
import { messageOf } from '../../base/errors.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { DrainPod, DrainView } from '../../rollout/reconcile/questions.ts'
import { drainPod } from './drain-pod.ts'
import type { Sources } from './reader.ts'

const PODS = '/api/v1/pods'

/**
 * A hundred pods usually take 1 MB. A longer page is read in parts, because up to eight nodes are
 * read at the same time.
 */
const MAX_PAGE_BYTES = 4_000_000

/**
 * A consistent list is repeated this often, so that a watch cache that has stopped cannot block a
 * drain.
 */
const CONSISTENT_EVERY_MS = 60_000

/** A consistent list, which later lists from the cache must not be older than. */
interface Baseline {
  /** Monotonic time at which the list began. */
  readonly at: number
  /**
   * The resource version of its newest pod. A cache that has reached it knows every pod of the
   * list. The version of the list itself is that of all of etcd, which an old API server's cache
   * may not reach for minutes when no pod changes.
   */
  readonly version: bigint
}

type NodePods = Pick<DrainView, 'pods' | 'consistentAt'>

export function createNodePods({
  process: { clock, log },
  client,
}: Sources): (node: string, consistent: boolean) => Promise<NodePods> {
  const baselines = new Map<string, Baseline>()

  async function listConsistently(node: string): Promise<NodePods> {
    const at = clock.mono()
    baselines.delete(node)
    let pods: DrainPod[] = []
    for await (const { items, first, last } of client.pages<Pod>(PODS, {
      query: onNode(node),
      maxBytes: MAX_PAGE_BYTES,
    })) {
      pods = [...(first ? [] : pods), ...items.map(drainPod)]
      // The cache answers in one piece, so it is of no use for pods that need several pages.
      const version = first && last ? newestVersion(items) : 0n
      if (version > 0n) baselines.set(node, { at, version })
    }
    return { pods }
  }

  /**
   * The request has no `limit`, which would send it to etcd before 1.31 (`shouldDelegateList` in
   * k8s.io/apiserver).
   */
  async function listFromCache(node: string, { at, version }: Baseline): Promise<NodePods> {
    const query = {
      ...onNode(node),
      resourceVersion: String(version),
      resourceVersionMatch: 'NotOlderThan',
    }
    const { items } = await client.get<{ items?: readonly Pod[] | null }>(PODS, {
      query,
      maxBytes: MAX_PAGE_BYTES,
      retries: 0,
    })
    if (items === undefined) throw new Error("the API server's response is not a list of pods")
    return { pods: (items ?? []).map(drainPod), consistentAt: at }
  }

  return async (node, consistent) => {
    for (const [name, { at }] of baselines)
      if (clock.mono() - at >= CONSISTENT_EVERY_MS) baselines.delete(name)
    const baseline = consistent ? undefined : baselines.get(node)
    try {
      if (baseline !== undefined) return await listFromCache(node, baseline)
    } catch (error) {
      log.debug("cannot list pods from the API server's watch cache", {
        node,
        error: messageOf(error),
      })
    }
    return listConsistently(node)
  }
}

const onNode = (node: string) => ({ fieldSelector: `spec.nodeName=${node}` })

/** Returns 0 when there is no pod, or when a version is not a number and so cannot be compared. */
function newestVersion(pods: readonly Pod[]): bigint {
  const versions = pods.map(({ metadata }) => metadata?.resourceVersion ?? '')
  if (!versions.every((version) => /^\d+$/.test(version))) return 0n
  return versions.map(BigInt).reduce((newest, version) => (version > newest ? version : newest), 0n)
}
