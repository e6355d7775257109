/**
 * Reads what a rehearsal needs of a cluster, with the caller's rights and without writing anything.
 */
import type { Pod } from 'kubernetes-types/core/v1.d.ts'
import type { PodDisruptionBudget } from 'kubernetes-types/policy/v1.d.ts'
import { messageOf } from '../base/errors.ts'
import type { Process } from '../base/process.ts'
import type { Settings } from '../base/settings.ts'
import { lookOnce } from '../controller/explain.ts'
import { drainPod } from '../controller/gather/drain-pod.ts'
import { createClient } from '../kube/client/client.ts'
import type { DrainPod } from '../rollout/reconcile/questions.ts'
import type { ClusterState } from '../rollout/reconcile/cluster-state.ts'

/** What is read from a cluster for a rehearsal. */
export interface Snapshot {
  /** With the answers to the questions of a first decision. */
  readonly world: ClusterState
  /** All pods, by node. */
  readonly pods: ReadonlyMap<string, readonly DrainPod[]>
  /** As `namespace/name`. */
  readonly daemonSets: ReadonlySet<string>
  readonly budgets: readonly PodDisruptionBudget[]
  /** How long pods took from their creation until they were Ready, in order. */
  readonly readyMs: readonly number[]
}

/** `amend` adds Plans and policies that are not in the cluster yet. */
export async function readSnapshot(
  process: Process,
  settings: Settings,
  amend: (world: ClusterState) => ClusterState = (world) => world,
  signal?: AbortSignal,
): Promise<Snapshot> {
  const { cluster: world } = await lookOnce(process, settings, signal, { amend })
  const client = createClient(process, signal === undefined ? {} : { signal })
  const pods = new Map<string, DrainPod[]>()
  const daemonSets = new Set<string>()
  const readyMs: number[] = []
  const what = { now: 'pods' }
  try {
    for await (const { items, first } of client.pages<Pod>('/api/v1/pods')) {
      if (first) pods.clear()
      readyMs.push(...items.flatMap(startOf))
      for (const pod of items) {
        const node = pod.spec?.nodeName ?? ''
        // A pod that is still within its grace period is assumed to go. The model would keep it
        // forever.
        if (node === '' || Date.parse(pod.metadata?.deletionTimestamp ?? '') > world.now.wall)
          continue
        const kept = drainPod(pod)
        const [owner] = kept.metadata?.ownerReferences ?? []
        // Those that own pods are taken to exist, so that nobody needs the right to read them.
        if (owner?.kind === 'DaemonSet')
          daemonSets.add(`${pod.metadata?.namespace ?? ''}/${owner.name}`)
        const on = pods.get(node)
        if (on === undefined) pods.set(node, [kept])
        else on.push(kept)
      }
    }
    what.now = 'PodDisruptionBudgets'
    const { items: budgets } = await client.list<PodDisruptionBudget>(
      '/apis/policy/v1/poddisruptionbudgets',
    )
    return { world, pods, daemonSets, budgets, readyMs: readyMs.toSorted((a, b) => a - b) }
  } catch (error) {
    throw new Error(`the ${what.now} of the cluster cannot be read: ${messageOf(error)}`, {
      cause: error,
    })
  }
}

/** A pod that became Ready later than that has been restarted since, or waits for something. */
const MAX_START_MS = 600_000

/** How long the pod took to be Ready, if it has stayed so. */
function startOf({ metadata, status }: Pod): readonly number[] {
  const ready = status?.conditions?.find(
    ({ type, status: is }) => type === 'Ready' && is === 'True',
  )
  const ms =
    Date.parse(ready?.lastTransitionTime ?? '') - Date.parse(metadata?.creationTimestamp ?? '')
  return ms >= 0 && ms <= MAX_START_MS ? [ms] : []
}
