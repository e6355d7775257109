/** Source: Kubernetes, pkg/controller/replicaset and controller_ref_manager.go. */
import type { Pod, ReplicaSet } from '../../kube/objects/types.ts'
import { controllingOwner, objectKey, PODS, REPLICA_SETS, type Stored } from '../kinds.ts'
import { type ControllerContext, createNamedPod, suffix } from './context.ts'
import { selects } from './matching.ts'
import { inScaleDownOrder } from './scale-down-order.ts'
import {
  activePods,
  controllerReferenceTo,
  hasReadyCondition,
  isActivePod,
  podFromTemplate,
  replicaFailureIn,
  writeCounts,
  writeReplicaFailure,
} from './workloads.ts'

/**
 * Manages the pods of ReplicaSets. A pod that is being deleted no longer counts, so it is replaced
 * at once.
 */
export function startReplicaSets(context: ControllerContext): void {
  const { pods, replicaSets } = context
  const queue = context.queue('replicaset', (key) => reconcile(context, key))
  replicaSets.onChange(({ before, after }) => queue.add(objectKey(after ?? before ?? {})))
  pods.onChange(({ before, after }) => {
    if (before === undefined || after === undefined || changesMembership(before, after))
      for (const key of [...setsOf(context, before), ...setsOf(context, after)]) queue.add(key)
    // Readiness only changes the status, so wait a moment and count many pods at once.
    else if (hasReadyCondition(before) !== hasReadyCondition(after))
      for (const key of setsOf(context, after)) queue.addAfter(key, 100)
  })
}

function changesMembership(before: Stored<Pod>, after: Stored<Pod>): boolean {
  if (isActivePod(before) !== isActivePod(after)) return true
  if (controllingOwner(before)?.uid !== controllingOwner(after)?.uid) return true
  const [was, is] = [before.metadata.labels, after.metadata.labels]
  return was !== is && JSON.stringify(was) !== JSON.stringify(is)
}

/** Returns the key of the pod's ReplicaSet, or of those that could adopt it. */
function setsOf({ replicaSets }: ControllerContext, pod: Stored<Pod> | undefined): string[] {
  if (pod === undefined) return []
  const namespace = pod.metadata.namespace ?? ''
  const owner = controllingOwner(pod)
  if (owner !== undefined) return owner.kind === 'ReplicaSet' ? [`${namespace}/${owner.name}`] : []
  return replicaSets
    .by('namespace', namespace)
    .filter((set) => matches(set, pod))
    .map(objectKey)
}

const matches = (set: ReplicaSet, pod: Stored<Pod>): boolean =>
  selects(set.spec?.selector, pod.metadata.labels)

async function reconcile(context: ControllerContext, key: string): Promise<undefined> {
  const { client, pods, replicaSets } = context
  const set = replicaSets.get(key)
  if (set === undefined || set.metadata.deletionTimestamp !== undefined) return undefined
  const controlled = () => activePods(pods.by('owner', set.metadata.uid))
  const orphans = activePods(pods.by('orphansIn', set.metadata.namespace ?? ''))
  for (const pod of controlled())
    if (!matches(set, pod)) await changeOwner(context, set, pod, 'release')
  for (const pod of orphans) if (matches(set, pod)) await changeOwner(context, set, pod, 'adopt')

  const existing = controlled()
  let failure: string | undefined
  try {
    for (let i = existing.length; i < (set.spec?.replicas ?? 1); i++) {
      const name = `${set.metadata.name}-${suffix(client.random)}`
      await createNamedPod(
        context,
        podFromTemplate(set.spec?.template ?? {}, REPLICA_SETS, set, name),
      )
    }
  } catch (error) {
    failure = error instanceof Error ? error.message : String(error)
  }
  for (const pod of surplusOf(context, set, existing)) await client.remove(PODS, pod)

  const now = controlled()
  const ready = now.filter(hasReadyCondition).length
  await writeCounts(context, REPLICA_SETS, set, {
    observedGeneration: set.metadata.generation ?? 1,
    replicas: now.length,
    fullyLabeledReplicas: now.length,
    readyReplicas: ready,
    availableReplicas: ready,
  })
  if (failure !== replicaFailureIn(set))
    await writeReplicaFailure(context, REPLICA_SETS, set, failure)
  if (failure !== undefined) throw new Error(failure)
  return undefined
}

/** Leaves the pod's other owners as they are. */
async function changeOwner(
  { client, pods }: ControllerContext,
  set: Stored<ReplicaSet>,
  pod: Stored<Pod>,
  change: 'adopt' | 'release',
): Promise<void> {
  const { resourceVersion } = pod.metadata
  const ownerReferences =
    pod.metadata.ownerReferences?.filter(({ uid }) => uid !== set.metadata.uid) ?? []
  if (change === 'adopt') {
    // The cache may not show yet that the ReplicaSet was deleted and has orphaned this pod.
    const fresh = await client.get(REPLICA_SETS, set.metadata.namespace, set.metadata.name)
    if (fresh?.metadata.uid !== set.metadata.uid || fresh.metadata.deletionTimestamp !== undefined)
      throw new Error(`ReplicaSet ${set.metadata.name} was deleted`)
    ownerReferences.push(controllerReferenceTo(REPLICA_SETS, set))
  }
  const written = await client.update<Pod>(PODS, pod, {
    metadata: { resourceVersion, ownerReferences },
  })
  if (written !== undefined) pods.learn(written)
}

function surplusOf(
  { client, pods, replicaSets }: ControllerContext,
  set: Stored<ReplicaSet>,
  existing: readonly Stored<Pod>[],
): readonly Stored<Pod>[] {
  const surplus = existing.length - (set.spec?.replicas ?? 1)
  if (surplus <= 0) return []
  if (surplus === existing.length) return existing
  const related = replicaSets
    .by('owner', controllingOwner(set)?.uid ?? '')
    .flatMap(({ metadata }) => activePods(pods.by('owner', metadata.uid)))
  return inScaleDownOrder(existing, related, client.clock.wall()).slice(0, surplus)
}
