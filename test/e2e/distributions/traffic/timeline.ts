/** Records what happens to pods, nodes and services, to explain failed requests. */
import { setTimeout } from 'node:timers/promises'
import type { Node, Pod } from '../../../../src/kube/objects/types.ts'
import { isReady, type RealCluster } from '../cluster.ts'
import type { RealMachine } from '../machine.ts'
import { watchThrough } from '../server-api.ts'
import type { PodDeletion } from './outages.ts'

const RECONNECT_MS = 500

export interface TimelineEntry {
  readonly at: number
  readonly text: string
}

export interface ClusterTimeline {
  readonly entries: readonly TimelineEntry[]
  readonly evictions: number
  /** NaN if no node was uncordoned. */
  readonly lastUncordon: number
  /** Of pods that Drover neither evicted nor detached. */
  readonly deletions: readonly PodDeletion[]
}

/** Returns a function that ends the recording. */
export function recordTimeline(cluster: RealCluster): () => Promise<ClusterTimeline> {
  const start = Date.now()
  const recording = new AbortController()
  const entries: TimelineEntry[] = []
  const states = new Map<string, string>()
  const evicted = new Set<string | undefined>()
  const detached = new Set<string | undefined>()
  const deletions = new Map<string | undefined, PodDeletion>()
  const cordoned = new Set<string | undefined>()
  let lastUncordon = Number.NaN
  cluster.signal.addEventListener('abort', () => recording.abort())

  function record(subject: string, state: string): void {
    if (states.get(subject) === state) return
    states.set(subject, state)
    entries.push({ at: Date.now(), text: `${subject}: ${state}` })
  }

  void keepWatching<Pod>(cluster, 'pods', recording.signal, (pod, type) => {
    const { uid, name = '', deletionTimestamp } = pod.metadata ?? {}
    if (isEvicted(pod)) evicted.add(uid)
    if (isDetached(pod)) detached.add(uid)
    const isByDrover = evicted.has(uid) || detached.has(uid)
    if (deletionTimestamp !== undefined && !isByDrover && !deletions.has(uid))
      deletions.set(uid, { pod: name, at: Date.now() })
    const subject = `pod ${name} on ${pod.spec?.nodeName ?? 'no node'}`
    record(subject, type === 'DELETED' ? 'gone' : stateOf(pod))
  })
  void keepWatching<Node>(cluster, 'nodes', recording.signal, ({ metadata, spec, status }) => {
    if (spec?.unschedulable) cordoned.add(metadata?.name)
    else if (cordoned.delete(metadata?.name)) lastUncordon = Date.now()
    const readiness = isReady(status) ? 'Ready' : 'not Ready'
    record(`node ${metadata?.name}`, spec?.unschedulable ? `${readiness}, cordoned` : readiness)
  })

  return async () => {
    recording.abort()
    for (const machine of cluster.machines) entries.push(...(await restartsOf(machine)))
    return {
      entries: entries.filter(({ at }) => at >= start),
      evictions: evicted.size,
      lastUncordon,
      deletions: [...deletions.values()],
    }
  }
}

export async function keepWatching<T>(
  { servers }: RealCluster,
  resource: string,
  signal: AbortSignal,
  onChange: (object: T, type: string) => void,
): Promise<void> {
  while (!signal.aborted) {
    for (const server of servers) {
      // Every server restarts during a rollout, and then the next one is used.
      await watchThrough(server, resource, signal, onChange).catch(() => {})
      await setTimeout(RECONNECT_MS)
    }
  }
}

const isEvicted = ({ status }: Pod): boolean =>
  status?.conditions?.some(({ reason }) => reason === 'EvictionByEvictionAPI') === true

const isDetached = ({ metadata }: Pod): boolean =>
  metadata?.labels?.['drover.io/detached'] !== undefined

function stateOf(pod: Pod): string {
  if (isEvicted(pod)) return 'evicted'
  if (pod.metadata?.deletionTimestamp !== undefined) return 'deleted'
  const readiness = isReady(pod.status) ? 'Ready' : `not Ready (${pod.status?.phase})`
  return isDetached(pod) ? `${readiness}, detached` : readiness
}

async function restartsOf({ name, unit, on }: RealMachine): Promise<readonly TimelineEntry[]> {
  const journal = await on('journalctl', '--output=short-unix', `UNIT=${unit}.service`)
  const lines = journal.matchAll(/^([\d.]+) .*: (Stopping|Starting|Started) /gm)
  return [...lines].map(([, seconds, change]) => ({
    at: Number(seconds) * 1000,
    text: `service ${unit} on ${name}: ${change}`,
  }))
}
