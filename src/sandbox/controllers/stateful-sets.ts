/** Source: Kubernetes, pkg/controller/statefulset. */
import type { Pod, StatefulSet } from '../../kube/objects/types.ts'
import {
  controllingOwner,
  isTerminal,
  objectKey,
  PODS,
  STATEFUL_SETS,
  type Stored,
} from '../kinds.ts'
import { type ControllerContext, createNamedPod } from './context.ts'
import { claimVolumesOf, provisionLocalVolumes } from './local-volumes.ts'
import { hasReadyCondition, isActivePod, podFromTemplate, writeCounts } from './workloads.ts'

/**
 * Manages the pods of StatefulSets. A pod is replaced only once it is gone. A changed template
 * applies to new pods, as with `OnDelete`.
 */
export function startStatefulSets(context: ControllerContext): void {
  const queue = context.queue('statefulset', (key) => reconcile(context, key))
  context.statefulSets.onChange(({ before, after }) => queue.add(objectKey(after ?? before ?? {})))
  context.pods.onChange(({ before, after }) => {
    const pod = after ?? before
    const owner = controllingOwner(pod ?? {})
    if (owner?.kind === 'StatefulSet') queue.add(`${pod?.metadata.namespace ?? ''}/${owner.name}`)
  })
}

async function reconcile(context: ControllerContext, key: string): Promise<undefined> {
  const set = context.statefulSets.get(key)
  if (set === undefined || set.metadata.deletionTimestamp !== undefined) return undefined
  const pods = context.pods.by('owner', set.metadata.uid)
  for (const pod of pods) await provisionLocalVolumes(context, set, pod)
  // Unlike a ReplicaSet, it counts a terminating pod for as long as that is Ready.
  const ready = pods.filter(hasReadyCondition).length
  await writeCounts(context, STATEFUL_SETS, set, {
    observedGeneration: set.metadata.generation ?? 1,
    replicas: pods.length,
    updatedReplicas: pods.filter(isActivePod).length,
    readyReplicas: ready,
    availableReplicas: ready,
  })
  await scale(context, set)
  return undefined
}

/** Unless the policy is `Parallel`, each pod waits until all before it are Ready. */
async function scale(context: ControllerContext, set: Stored<StatefulSet>): Promise<void> {
  const pods = context.pods.by('owner', set.metadata.uid)
  const wanted = set.spec?.replicas ?? 1
  const isOrdered = set.spec?.podManagementPolicy !== 'Parallel'
  for (let ordinal = 0; ordinal < wanted; ordinal++) {
    const pod = pods.find((each) => ordinalOf(each) === ordinal)
    if (pod === undefined) await createNamedPod(context, podOf(set, ordinal))
    else if (isActivePod(pod) && hasReadyCondition(pod)) continue
    else if (isTerminal(pod)) await remove(context, pod)
    if (isOrdered) return
  }
  const surplus = pods.filter((pod) => ordinalOf(pod) >= wanted)
  for (const pod of surplus.toSorted((a, b) => ordinalOf(b) - ordinalOf(a))) {
    await remove(context, pod)
    if (isOrdered) return
  }
}

async function remove({ client }: ControllerContext, pod: Stored<Pod>): Promise<void> {
  if (pod.metadata.deletionTimestamp === undefined) await client.remove(PODS, pod)
}

const ordinalOf = ({ metadata }: Stored<Pod>): number => Number(metadata.name.split('-').at(-1))

function podOf(set: Stored<StatefulSet>, ordinal: number): Pod {
  const name = `${set.metadata.name}-${ordinal}`
  const pod = podFromTemplate(set.spec?.template ?? {}, STATEFUL_SETS, set, name)
  const volumes = [...claimVolumesOf(set, name), ...(pod.spec?.volumes ?? [])]
  return { ...pod, spec: { containers: [], ...pod.spec, volumes } }
}
