import { createHash } from 'node:crypto'
import type { DaemonSet, Node, Pod, Toleration } from '../../kube/objects/types.ts'
import {
  controllingOwner,
  DAEMON_SETS,
  isTerminal,
  objectKey,
  PODS,
  type Stored,
} from '../kinds.ts'
import { type ControllerContext, createNamedPod } from './context.ts'
import { anyTolerates, wantsNode } from './matching.ts'
import { activePods, hasReadyCondition, podFromTemplate, writeCounts } from './workloads.ts'

/** Tolerations that the DaemonSet controller adds to its pods. */
const DAEMON_TOLERATIONS: readonly Toleration[] = [
  { key: 'node.kubernetes.io/not-ready', operator: 'Exists', effect: 'NoExecute' },
  { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' },
  { key: 'node.kubernetes.io/not-ready', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/disk-pressure', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/unschedulable', operator: 'Exists', effect: 'NoSchedule' },
]

/**
 * Manages the pods of DaemonSets: one on each node that fits. Keys are `namespace/name` and
 * `namespace/name node`.
 */
export function startDaemonSets(context: ControllerContext): void {
  const { client, pods, nodes, daemonSets } = context
  const queue = context.queue('daemonset', reconcile)
  daemonSets.onChange(({ before, after }) => {
    const key = objectKey(after ?? before ?? {})
    queue.add(key)
    if (after !== undefined && before?.spec !== after.spec)
      for (const node of nodes.all()) queue.add(`${key} ${node.metadata.name}`)
  })
  nodes.onChange(({ before, after }) => {
    const node = after ?? before
    if (
      node === undefined ||
      (before !== undefined &&
        after !== undefined &&
        before.metadata.labels === after.metadata.labels &&
        before.spec === after.spec)
    )
      return
    for (const set of daemonSets.all()) queue.add(`${objectKey(set)} ${node.metadata.name}`)
  })
  pods.onChange(({ before, after }) => {
    const pod = after ?? before
    const owner = pod === undefined ? undefined : controllingOwner(pod)
    if (pod === undefined || owner?.kind !== 'DaemonSet') return
    const key = `${pod.metadata.namespace ?? ''}/${owner.name}`
    // This only changes the status, so wait a moment and count many pods at once.
    if (hasReadyCondition(before) !== hasReadyCondition(after) || after === undefined)
      queue.addAfter(key, 100)
    const node = pod.spec?.nodeName ?? pinnedNode(pod)
    if (node !== undefined && (after === undefined || isTerminal(after)))
      queue.add(`${key} ${node}`)
  })

  async function reconcile(key: string): Promise<undefined> {
    const [setKey = '', nodeName] = key.split(' ')
    const set = daemonSets.get(setKey)
    if (set === undefined || set.metadata.deletionTimestamp !== undefined) return undefined
    if (nodeName !== undefined) await reconcileNode(set, nodeName)
    const own = activePods(pods.by('owner', set.metadata.uid)).filter((pod) =>
      isCounted(set, nodes.get(pod.spec?.nodeName ?? pinnedNode(pod) ?? '')),
    )
    const ready = own.filter(hasReadyCondition).length
    await writeCounts(context, DAEMON_SETS, set, {
      observedGeneration: set.metadata.generation ?? 1,
      desiredNumberScheduled: own.length,
      currentNumberScheduled: own.length,
      numberReady: ready,
      numberAvailable: ready,
      numberMisscheduled: 0,
      updatedNumberScheduled: own.length,
    })
    return undefined
  }

  async function reconcileNode(set: Stored<DaemonSet>, nodeName: string): Promise<void> {
    const node = nodes.get(nodeName)
    // The name is derived from the node, so that the pod is found without a search.
    const name = `${set.metadata.name}-${createHash('sha256').update(`${set.metadata.uid}/${nodeName}`).digest('hex').slice(0, 8)}`
    const existing = pods.get(`${set.metadata.namespace ?? ''}/${name}`)
    const wanted = node !== undefined && fits(set, node)
    if (
      existing !== undefined &&
      (!wanted || isTerminal(existing)) &&
      existing.metadata.deletionTimestamp === undefined
    ) {
      await client.remove(PODS, existing)
      return
    }
    if (existing !== undefined || !wanted) return
    const pod = podFromTemplate(set.spec?.template ?? {}, DAEMON_SETS, set, name)
    await createNamedPod(context, {
      ...pod,
      spec: {
        ...pod.spec,
        containers: pod.spec?.containers ?? [],
        tolerations: [...(pod.spec?.tolerations ?? []), ...DAEMON_TOLERATIONS],
        affinity: {
          nodeAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: {
              nodeSelectorTerms: [
                { matchFields: [{ key: 'metadata.name', operator: 'In', values: [nodeName] }] },
              ],
            },
          },
        },
      },
    })
  }
}

function fits(set: DaemonSet, node: Node): boolean {
  const template = set.spec?.template ?? {}
  if (!wantsNode({ spec: template.spec ?? { containers: [] } }, node)) return false
  const tolerations = [...(template.spec?.tolerations ?? []), ...DAEMON_TOLERATIONS]
  return (node.spec?.taints ?? []).every(
    (taint) => taint.effect === 'PreferNoSchedule' || anyTolerates(tolerations, taint),
  )
}

/** The status leaves out a node that is not Ready, unless the template tolerates that. */
const isCounted = (set: DaemonSet, node: Node | undefined): boolean =>
  (node?.spec?.taints ?? []).every(
    (taint) =>
      taint.effect !== 'NoSchedule' ||
      !/\/(not-ready|unreachable)$/.test(taint.key) ||
      anyTolerates(set.spec?.template.spec?.tolerations, taint),
  )

function pinnedNode(pod: Pod): string | undefined {
  return pod.spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
    ?.nodeSelectorTerms[0]?.matchFields?.[0]?.values?.[0]
}
