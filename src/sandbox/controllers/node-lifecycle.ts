import { formatTime } from '../../base/clock.ts'
import type { Node, NodeCondition, Pod, Taint } from '../../kube/objects/types.ts'
import { isTrue, NODES, PODS, type Stored } from '../kinds.ts'
import { pause } from '../timers.ts'
import type { ControllerContext } from './context.ts'
import { CORDON, toleratesTaint } from './matching.ts'

const NOT_READY = 'node.kubernetes.io/not-ready'
const UNREACHABLE = 'node.kubernetes.io/unreachable'
const DISK_PRESSURE = 'node.kubernetes.io/disk-pressure'
const MANAGED_TAINTS = [CORDON.key, NOT_READY, UNREACHABLE, DISK_PRESSURE]

/** Calls the listener with the name of a node whenever its kubelet has renewed its Lease. */
export type HeartbeatSource = (listener: (node: string) => void) => void

export interface NodeLifecycleOptions {
  /** A node becomes Unknown when its Lease was not renewed for this long. Default 40 s. */
  readonly graceMs?: number
  /** How often the Leases are checked. Default 5 s. */
  readonly periodMs?: number
}

/**
 * Marks nodes without heartbeats as Unknown, sets taints for readiness, DiskPressure and
 * spec.unschedulable, and evicts pods for NoExecute taints.
 */
export function startNodeLifecycle(
  context: ControllerContext,
  heartbeats: HeartbeatSource,
  options: NodeLifecycleOptions = {},
): void {
  const { client, nodes, pods } = context
  const { clock, signal } = client
  const graceMs = options.graceMs ?? 40_000
  /**
   * Last heartbeat by node, oldest first. A renewal moves the node to the end, so overdue nodes are
   * at the front.
   */
  const lastSeen = new Map<string, number>()
  const silent = new Set<string>()
  /** When a NoExecute taint was first seen here, by node and taint key. */
  const taintedAt = new Map<string, Map<string, number>>()
  const queue = context.queue('node-lifecycle', reconcile)
  const evictions = context.queue('taint-eviction', evict)

  function recordHeartbeat(name: string): void {
    lastSeen.delete(name)
    lastSeen.set(name, clock.mono())
    if (silent.delete(name)) queue.add(name)
  }
  heartbeats(recordHeartbeat)
  nodes.onChange(({ before, after }) => {
    const node = after ?? before
    if (node === undefined) return
    const { name } = node.metadata
    if (after === undefined) {
      lastSeen.delete(name)
      silent.delete(name)
      taintedAt.delete(name)
      return
    }
    if (before === undefined || before.metadata.uid !== after.metadata.uid) recordHeartbeat(name)
    if (
      before?.spec !== after.spec ||
      readyOf(before)?.status !== readyOf(after)?.status ||
      hasDiskPressure(before) !== hasDiskPressure(after)
    )
      queue.add(name)
  })
  pods.onChange(({ before, after }) => {
    // The taint also applies to pods that are bound to the node later.
    const node = after?.spec?.nodeName
    if (node !== undefined && before?.spec?.nodeName === undefined && taintedAt.has(node))
      evictions.add(node)
  })

  async function monitor(): Promise<void> {
    while (await pause(clock, options.periodMs ?? 5000, signal)) {
      const limit = clock.mono() - graceMs
      for (const [name, at] of lastSeen) {
        if (at > limit) break
        lastSeen.delete(name)
        silent.add(name)
        queue.add(name)
      }
    }
  }
  void monitor()

  async function reconcile(name: string): Promise<undefined> {
    const node = nodes.get(name)
    if (node === undefined) return undefined
    const ready = readyOf(node)
    if (silent.has(name) && ready?.status !== 'Unknown') {
      await markUnknown(context, node)
      await markPodsNotReady(context, name)
    } else if (ready?.status === 'False') await markPodsNotReady(context, name)
    const now = nodes.get(name)
    if (now === undefined) return undefined
    await taint(now)
    return undefined
  }

  async function taint(node: Stored<Node>): Promise<void> {
    const status = readyOf(node)?.status
    const wanted: Taint[] = []
    if (node.spec?.unschedulable === true) wanted.push(CORDON)
    if (hasDiskPressure(node)) wanted.push({ key: DISK_PRESSURE, effect: 'NoSchedule' })
    if (status === 'Unknown')
      wanted.push(
        { key: UNREACHABLE, effect: 'NoSchedule' },
        { key: UNREACHABLE, effect: 'NoExecute' },
      )
    else if (status !== 'True')
      wanted.push({ key: NOT_READY, effect: 'NoSchedule' }, { key: NOT_READY, effect: 'NoExecute' })
    const current = node.spec?.taints ?? []
    const kept = current.filter(
      (taint) => !MANAGED_TAINTS.includes(taint.key) || wanted.some((want) => same(want, taint)),
    )
    const added = wanted.filter((want) => !current.some((taint) => same(want, taint)))
    if (added.length > 0 || kept.length < current.length) {
      const timeAdded = formatTime(clock.wall())
      // The patch replaces the whole list. With the resource version it fails if the taints were
      // changed in the meantime.
      const taints = [...kept, ...added.map((taint) => ({ ...taint, timeAdded }))]
      const written = await client.update(NODES, node, {
        metadata: { resourceVersion: node.metadata.resourceVersion },
        spec: { taints },
      })
      if (written !== undefined) nodes.learn(written)
    }
    evictions.add(node.metadata.name)
  }

  async function evict(name: string): Promise<number | undefined> {
    const taints =
      nodes.get(name)?.spec?.taints?.filter(({ effect }) => effect === 'NoExecute') ?? []
    const before = taintedAt.get(name)
    if (taints.length === 0) {
      taintedAt.delete(name)
      return undefined
    }
    const since = new Map(
      taints.map((taint) => [taint.key, before?.get(taint.key) ?? clock.mono()]),
    )
    taintedAt.set(name, since)
    let next: number | undefined
    for (const pod of pods.by('node', name)) {
      // Kubernetes also deletes pods that have ended (pkg/controller/tainteviction).
      if (pod.metadata.deletionTimestamp !== undefined) continue
      const leftMs = Math.min(
        ...taints.map(
          (taint) => (since.get(taint.key) ?? 0) + toleratedMs(pod, taint) - clock.mono(),
        ),
      )
      if (leftMs <= 0) await client.remove(PODS, pod)
      else if (Number.isFinite(leftMs)) next = Math.min(next ?? leftMs, leftMs)
    }
    return next
  }
}

async function markUnknown(context: ControllerContext, node: Stored<Node>): Promise<void> {
  const { client, nodes } = context
  const at = formatTime(client.clock.wall())
  const kept = (node.status?.conditions ?? []).filter(({ type }) => type !== 'Ready')
  const before = readyOf(node)
  const condition: NodeCondition = {
    type: 'Ready',
    status: 'Unknown',
    reason: 'NodeStatusUnknown',
    message: 'Kubelet stopped posting node status.',
    lastTransitionTime: at,
    ...(before?.lastHeartbeatTime === undefined
      ? {}
      : { lastHeartbeatTime: before.lastHeartbeatTime }),
  }
  const written = await client.update(
    NODES,
    node,
    { status: { conditions: [...kept, condition] } },
    { subresource: 'status' },
  )
  if (written !== undefined) nodes.learn(written)
}

async function markPodsNotReady(context: ControllerContext, name: string): Promise<void> {
  const { client, pods } = context
  for (const pod of pods.by('node', name)) {
    const ready = pod.status?.conditions?.find(({ type }) => type === 'Ready')
    if (ready?.status !== 'True') continue
    const conditions = pod.status?.conditions?.map((condition) =>
      condition === ready
        ? {
            ...ready,
            status: 'False',
            reason: 'NodeNotReady',
            lastTransitionTime: formatTime(client.clock.wall()),
          }
        : condition,
    )
    await client.update(PODS, pod, { status: { conditions } }, { subresource: 'status' })
  }
}

/**
 * Returns how long the pod tolerates the taint, in milliseconds; Infinity when there is no limit.
 */
function toleratedMs(pod: Stored<Pod>, taint: Taint): number {
  const matching = (pod.spec?.tolerations ?? []).filter((toleration) =>
    toleratesTaint(toleration, taint),
  )
  // Admission (DefaultTolerationSeconds) adds tolerations of 300 s for not-ready and unreachable to
  // every pod that does not set its own.
  if (matching.length === 0) return 0
  const limits = matching.flatMap(({ tolerationSeconds }) =>
    tolerationSeconds === undefined ? [] : [tolerationSeconds * 1000],
  )
  return limits.length === 0 ? Number.POSITIVE_INFINITY : Math.max(0, Math.min(...limits))
}

function same(a: Taint, b: Taint): boolean {
  return a.key === b.key && a.effect === b.effect
}

const hasDiskPressure = (node: Node | undefined): boolean =>
  isTrue(node?.status?.conditions, 'DiskPressure')

function readyOf(node: Node | undefined): NodeCondition | undefined {
  return node?.status?.conditions?.find(({ type }) => type === 'Ready')
}
