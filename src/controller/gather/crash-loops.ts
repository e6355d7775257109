/**
 * Finds the workloads whose pods keep crashing. Their status does not show that between two
 * crashes, so the pods are listed, but only for a baseline.
 */
import { getOrSet } from '../../base/cached.ts'
import { messageOf } from '../../base/errors.ts'
import type { Pod } from '../../kube/objects/types.ts'
import { CALICO_NAMESPACES } from '../../rollout/health/add-on-faults.ts'
import { idOf, isChart } from '../../rollout/health/ids.ts'
import type { AddOnReport } from '../../rollout/reconcile/add-ons.ts'
import type { Question } from '../../rollout/reconcile/questions.ts'
import { isCrashingPod, isWorkingPod } from '../../rollout/workloads/crashes.ts'
import { originalControllerOf, workloadOfPod } from '../../rollout/workloads/identity.ts'
import type { Sources } from './reader.ts'
import { crashedRunMs, workloadPod } from './workload-pod.ts'
import { ADD_ON_NAMESPACE, type Workload, workloadFault } from './workloads.ts'

/** Tenants can create as many pods as they like. */
const MAX_PAGES = 20
const PAGES = { pageSize: 250, maxBytes: 4_000_000 }

/** A drain starts a crash loop again, and its first back-offs are too short for a read to see. */
const UNNOTICED_RUNS = 10
const MAX_RELAPSE_MS = 2_700_000

interface PodCounts {
  working: number
  /** The longest run of a pod that keeps crashing, if there is one. */
  runMs?: number
}

/** By `kind/namespace/name`. */
type CountsByWorkload = ReadonlyMap<string, PodCounts>

export type ReadCrashLoops = (
  workloads: readonly Workload[],
  question: Question<'addOns'>,
) => Promise<Pick<AddOnReport, 'crashLoops' | 'relapseMs'>>

export function crashLoopsReader(sources: Sources): ReadCrashLoops {
  let relapseMs: ReadonlyMap<string, number> | undefined
  return async (workloads, { isForBaseline, alreadyDown = [], namespaces = [] }) => {
    // A new leader does not know why these are in the baseline.
    relapseMs ??= new Map(
      alreadyDown.filter((id) => !isChart(id)).map((id) => [id, MAX_RELAPSE_MS]),
    )
    if (!isForBaseline) return { crashLoops: 'NotRead', relapseMs }
    // If no workload may be read, the baseline is requested again and again.
    if (workloads.length === 0) return { crashLoops: [], relapseMs }
    const counts = await countEverywhere(sources, namespaces)
    const next = new Map([...relapseMs].filter(([id]) => alreadyDown.includes(id)))
    const crashing: Workload[] = []
    for (const workload of workloads) {
      const { kind, namespace = ADD_ON_NAMESPACE, name, available } = workload
      const pods = counts.get(`${kind}/${namespace}/${name}`)
      if (pods?.runMs === undefined) continue
      crashing.push({ ...workload, available: Math.min(available, pods.working) })
      next.set(idOf(workload), Math.min(UNNOTICED_RUNS * pods.runMs, MAX_RELAPSE_MS))
    }
    relapseMs = next
    return { crashLoops: crashing.flatMap(workloadFault), relapseMs }
  }
}

/** Falls back to the namespaces whose workloads can hold a rollout. */
async function countEverywhere(
  sources: Sources,
  added: readonly string[],
): Promise<CountsByWorkload> {
  const all = await countIfReadable(sources, '/api/v1/pods')
  if (all !== undefined) return all
  const entries: [string, PodCounts][] = []
  for (const namespace of new Set([ADD_ON_NAMESPACE, ...CALICO_NAMESPACES, ...added])) {
    const counts = await countIfReadable(sources, `/api/v1/namespaces/${namespace}/pods`)
    entries.push(...(counts ?? []))
  }
  return new Map(entries)
}

/** A baseline without crash loops is better than none. */
async function countIfReadable(
  sources: Sources,
  path: string,
): Promise<CountsByWorkload | undefined> {
  try {
    return await countPods(sources, path)
  } catch (error) {
    sources.process.log.warn('cannot check which pods were crashing before the rollout', {
      path,
      error: messageOf(error),
    })
    return undefined
  }
}

async function countPods({ client, process }: Sources, path: string): Promise<CountsByWorkload> {
  const counts = new Map<string, PodCounts>()
  const now = process.clock.wall() + (client.skew() ?? 0)
  let pages = 0
  for await (const { items, first, last } of client.pages<Pod>(path, PAGES)) {
    if (++pages === MAX_PAGES && !last) throw new Error('there are too many pods')
    if (first) counts.clear()
    for (const raw of items) {
      const [id, pod] = [workloadOfPod(raw) ?? daemonSetIDOf(raw), workloadPod(raw, now)]
      if (id === undefined || pod === undefined) continue
      const count = getOrSet(counts, id, (): PodCounts => ({ working: 0 }))
      if (isWorkingPod(pod)) count.working++
      if (isCrashingPod(pod)) count.runMs = Math.max(count.runMs ?? 0, crashedRunMs(raw))
    }
  }
  return counts
}

/** The API server accepts any text in an owner reference, but no object has a longer name. */
const MAX_NAME = 253

function daemonSetIDOf(pod: Pod): string | undefined {
  const owner = originalControllerOf(pod)
  if (owner?.kind !== 'DaemonSet' || owner.name.length > MAX_NAME) return undefined
  return `DaemonSet/${pod.metadata?.namespace}/${owner.name}`
}
