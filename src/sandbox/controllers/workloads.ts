import { createHash } from 'node:crypto'
import type { DaemonSet, Deployment, ReplicaSet } from 'kubernetes-types/apps/v1.d.ts'
import type { Node, Pod, PodTemplateSpec, Toleration } from 'kubernetes-types/core/v1.d.ts'
import {
  controllingOwner,
  DAEMON_SETS,
  DEPLOYMENTS,
  isTerminal,
  isTrue,
  objectKey,
  type ServedKind,
  PODS,
  REPLICA_SETS,
  type Stored,
} from '../kinds.ts'
import { anyTolerates, wantsNode } from './matching.ts'
import { createNamedPod, suffix, type ControllerContext } from './context.ts'

/**
 * Manages the ReplicaSets of Deployments: the one of the newest template gets all replicas, the
 * others none. No rolling update.
 */
export function startDeployments(context: ControllerContext): void {
  const { client, deployments, replicaSets } = context
  const queue = context.queue('deployment', reconcile)
  deployments.onChange(({ before, after }) => queue.add(objectKey(after ?? before ?? {})))
  replicaSets.onChange(({ before, after }) => {
    const set = after ?? before
    const owner = set === undefined ? undefined : controllingOwner(set)
    if (owner?.kind === 'Deployment') queue.add(`${set?.metadata.namespace ?? ''}/${owner.name}`)
  })

  async function reconcile(key: string): Promise<undefined> {
    const deployment = deployments.get(key)
    if (deployment === undefined || deployment.metadata.deletionTimestamp !== undefined)
      return undefined
    const template: PodTemplateSpec = deployment.spec?.template ?? {}
    const hash = createHash('sha256').update(JSON.stringify(template)).digest('hex').slice(0, 9)
    const name = `${deployment.metadata.name}-${hash}`
    const sets = replicaSets.by('owner', deployment.metadata.uid)
    const wanted = deployment.spec?.replicas ?? 1
    if (!sets.some((set) => set.metadata.name === name)) {
      const labels = { ...template.metadata?.labels, 'pod-template-hash': hash }
      const answer = await client.create<ReplicaSet>(REPLICA_SETS, {
        metadata: {
          name,
          ...inNamespace(deployment),
          labels,
          ownerReferences: [ownedBy(DEPLOYMENTS, deployment)],
        },
        spec: {
          replicas: wanted,
          selector: { matchLabels: labels },
          template: { ...template, metadata: { ...template.metadata, labels } },
        },
      })
      if (!answer.ok) throw new Error(`cannot create ReplicaSet ${name}: ${answer.message}`)
      replicaSets.learn(answer.object)
    }
    for (const set of sets) {
      const replicas = set.metadata.name === name ? wanted : 0
      if (set.spec?.replicas !== replicas)
        await client.update(REPLICA_SETS, set, { spec: { replicas } })
    }
    const all = replicaSets.by('owner', deployment.metadata.uid)
    const sum = (of: (set: ReplicaSet) => number | undefined): number =>
      all.reduce((total, set) => total + (of(set) ?? 0), 0)
    await writeStatus(context, DEPLOYMENTS, deployment, {
      observedGeneration: deployment.metadata.generation ?? 1,
      replicas: sum((set) => set.status?.replicas),
      updatedReplicas: all.find((set) => set.metadata.name === name)?.status?.replicas ?? 0,
      readyReplicas: sum((set) => set.status?.readyReplicas),
      availableReplicas: sum((set) => set.status?.availableReplicas),
      unavailableReplicas: Math.max(0, wanted - sum((set) => set.status?.availableReplicas)),
    })
    return undefined
  }
}

/**
 * Manages the pods of ReplicaSets. A pod that is being deleted no longer counts, so it is replaced
 * at once.
 */
export function startReplicaSets(context: ControllerContext): void {
  const { client, pods, replicaSets } = context
  const queue = context.queue('replicaset', reconcile)
  replicaSets.onChange(({ before, after }) => queue.add(objectKey(after ?? before ?? {})))
  pods.onChange(({ before, after }) => {
    const pod = after ?? before
    const owner = pod === undefined ? undefined : controllingOwner(pod)
    if (owner?.kind !== 'ReplicaSet') return
    const key = `${pod?.metadata.namespace ?? ''}/${owner.name}`
    if (before === undefined || after === undefined || isAlive(before) !== isAlive(after))
      queue.add(key)
    // Readiness only changes the status, so wait a moment and count many pods at once.
    else if (isReady(before) !== isReady(after)) queue.addAfter(key, 100)
  })

  async function reconcile(key: string): Promise<undefined> {
    const set = replicaSets.get(key)
    if (set === undefined || set.metadata.deletionTimestamp !== undefined) return undefined
    const wanted = set.spec?.replicas ?? 1
    const existing = alive(pods.by('owner', set.metadata.uid))
    for (let i = existing.length; i < wanted; i++)
      await createNamedPod(
        context,
        podFrom(
          set.spec?.template ?? {},
          REPLICA_SETS,
          set,
          `${set.metadata.name}-${suffix(client.random)}`,
        ),
      )
    for (const pod of existing.slice(wanted)) await client.remove(PODS, pod)
    const now = alive(pods.by('owner', set.metadata.uid))
    const ready = now.filter(isReady).length
    await writeStatus(context, REPLICA_SETS, set, {
      observedGeneration: set.metadata.generation ?? 1,
      replicas: now.length,
      fullyLabeledReplicas: now.length,
      readyReplicas: ready,
      availableReplicas: ready,
    })
    return undefined
  }
}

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
    if (isReady(before) !== isReady(after) || after === undefined) queue.addAfter(key, 100)
    const node = pod.spec?.nodeName ?? pinnedNode(pod)
    if (node !== undefined && (after === undefined || isTerminal(after)))
      queue.add(`${key} ${node}`)
  })

  async function reconcile(key: string): Promise<undefined> {
    const [setKey = '', nodeName] = key.split(' ')
    const set = daemonSets.get(setKey)
    if (set === undefined || set.metadata.deletionTimestamp !== undefined) return undefined
    if (nodeName !== undefined) await reconcileNode(set, nodeName)
    const own = alive(pods.by('owner', set.metadata.uid)).filter((pod) =>
      isCounted(set, nodes.get(pod.spec?.nodeName ?? pinnedNode(pod) ?? '')),
    )
    const ready = own.filter(isReady).length
    await writeStatus(context, DAEMON_SETS, set, {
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
    const pod = podFrom(set.spec?.template ?? {}, DAEMON_SETS, set, name)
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

function alive(pods: readonly Stored<Pod>[]): readonly Stored<Pod>[] {
  return pods.filter(isAlive)
}

function isAlive(pod: Stored<Pod>): boolean {
  return !isTerminal(pod) && pod.metadata.deletionTimestamp === undefined
}

function isReady(pod: Pod | undefined): boolean {
  return isTrue(pod?.status?.conditions, 'Ready')
}

function ownedBy(
  kind: ServedKind,
  owner: Stored<object>,
): {
  apiVersion: string
  kind: string
  name: string
  uid: string
  controller: true
  blockOwnerDeletion: true
} {
  return {
    apiVersion: kind.apiVersion,
    kind: kind.kind,
    name: owner.metadata.name,
    uid: owner.metadata.uid,
    controller: true,
    blockOwnerDeletion: true,
  }
}

function inNamespace(object: Stored<object>): { namespace?: string } {
  const { namespace } = object.metadata
  return namespace === undefined ? {} : { namespace }
}

function podFrom(
  template: PodTemplateSpec,
  kind: ServedKind,
  owner: Stored<ReplicaSet | DaemonSet | Deployment>,
  name: string,
): Pod {
  return {
    metadata: {
      ...template.metadata,
      name,
      generateName: `${owner.metadata.name}-`,
      ...inNamespace(owner),
      ownerReferences: [ownedBy(kind, owner)],
    },
    spec: template.spec ?? { containers: [] },
  }
}

async function writeStatus(
  context: ControllerContext,
  kind: ServedKind,
  object: Stored<{ status?: object }>,
  status: Readonly<Record<string, number>>,
): Promise<void> {
  const before = object.status as Readonly<Record<string, number>> | undefined
  if (Object.entries(status).every(([field, value]) => (before?.[field] ?? 0) === value)) return
  await context.client.update(kind, object, { status }, { subresource: 'status' })
}
