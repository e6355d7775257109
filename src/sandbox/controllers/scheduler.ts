import { formatTime } from '../../base/clock.ts'
import type { Node, Pod, PodAffinityTerm } from '../../kube/objects/types.ts'
import type { ComponentClient } from '../client.ts'
import { isTerminal, objectKey, PODS, type Stored } from '../kinds.ts'
import type { WorkQueue } from '../work-queue.ts'
import type { ControllerContext } from './context.ts'
import { lacksHostPort } from './host-ports.ts'
import { CORDON, isVolumeReachable, keptOutBy, pinnedTo, selects, wantsNode } from './matching.ts'
import { requiredSpreadOf, spreadFilter } from './topology-spread.ts'

/** Pods with another schedulerName are ignored. */
const SCHEDULER_NAME = 'default-scheduler'

/** At most this many feasible nodes are compared, as the real scheduler samples. */
const SAMPLE = 24

/** Small static pods. If they counted, the servers of a small cluster would get no workloads. */
const UNCOUNTED = [
  'kube-controller-manager',
  'kube-scheduler',
  'cloud-controller-manager',
  'kube-proxy',
]

/**
 * Binds pods by nodeSelector, required node affinity, taints, host ports, topology spread and
 * required anti-affinity by hostname, to the node with the fewest pods. Ignores resource requests.
 */
export function startScheduler(context: ControllerContext, client: ComponentClient): void {
  new Scheduler(context, client).watch()
}

class Scheduler {
  private readonly client: ComponentClient
  private readonly pods: ControllerContext['pods']
  private readonly nodes: ControllerContext['nodes']
  private readonly volumes: ControllerContext['volumes']
  /**
   * Unschedulable pods, with the nodes that they are pinned to. Only changes of those nodes concern
   * them.
   */
  private readonly pending = new Map<string, ReturnType<typeof pinnedTo>>()
  private readonly order: string[] = []
  private start = 0
  /** Pods that this scheduler has placed but not yet seen on their node. */
  private readonly assumed = new Map<string, string>()
  private readonly assumedOn = new Map<string, Set<string>>()
  private readonly queue: WorkQueue

  constructor(context: ControllerContext, client: ComponentClient) {
    this.client = client
    this.pods = context.pods
    this.nodes = context.nodes
    this.volumes = context.volumes
    this.queue = context.queue('scheduler', (key) => this.schedule(key))
  }

  watch(): void {
    this.pods.onChange(({ before, after }) => {
      if (after === undefined) {
        if (before === undefined) return
        this.pending.delete(objectKey(before))
        if (before.spec?.nodeName !== undefined) this.retry(this.nodes.get(before.spec.nodeName))
        return
      }
      if (
        before !== undefined &&
        !isTerminal(before) &&
        isTerminal(after) &&
        after.spec?.nodeName !== undefined
      )
        this.retry(this.nodes.get(after.spec.nodeName))
      if (after.spec?.nodeName === undefined && !isTerminal(after)) {
        if (before === undefined) this.queue.add(objectKey(after))
      } else this.pending.delete(objectKey(after))
    })
    this.nodes.onChange(({ before, after }) => {
      if (before === undefined && after !== undefined) this.order.push(after.metadata.name)
      if (after === undefined && before !== undefined)
        this.order.splice(this.order.indexOf(before.metadata.name), 1)
      if (
        before === undefined ||
        differs(before.spec, after?.spec) ||
        differs(before.metadata.labels, after?.metadata.labels)
      )
        this.retry(after)
    })
    this.pods.onChange(({ before, after }) => {
      if (this.assumed.size === 0) return
      if (after === undefined) {
        if (before !== undefined) this.giveUp(objectKey(before))
      } else if (after.spec?.nodeName !== undefined) this.forget(objectKey(after))
    })
    this.pods.onChange(({ before, after }) => {
      if (this.pending.size > 0 && changesSpread(before, after)) this.retrySpreading()
    })
  }

  /** A change in one domain can make room in any other. */
  private retrySpreading(): void {
    for (const key of this.pending.keys())
      if (requiredSpreadOf(this.pods.get(key)).length > 0) this.queue.add(key)
  }

  /** Requeues the pending pods that may fit on this node after its change. */
  private retry(node: Stored<Node> | undefined): void {
    this.retrySpreading()
    if (node === undefined) return
    for (const [key, pin] of this.pending) {
      const value =
        pin?.by === 'name' ? node.metadata.name : node.metadata.labels?.['kubernetes.io/hostname']
      if (pin === undefined || (value !== undefined && pin.values.includes(value)))
        this.queue.add(key)
    }
  }

  private async schedule(key: string): Promise<undefined> {
    const pod = this.pods.get(key)
    if (
      pod === undefined ||
      pod.spec?.nodeName !== undefined ||
      isTerminal(pod) ||
      pod.metadata.deletionTimestamp !== undefined
    ) {
      this.pending.delete(key)
      return undefined
    }
    if (this.assumed.has(key)) return undefined
    if ((pod.spec?.schedulerName ?? SCHEDULER_NAME) !== SCHEDULER_NAME) return undefined
    const pin = pinnedTo(pod)
    const { node, why } = this.choose(pod, pin)
    if (node === undefined) {
      this.pending.set(key, pin)
      await this.reportUnschedulable(pod, why)
      return undefined
    }
    // The response to the binding does not contain the pod. Count it on the node until the watch
    // shows it there, so that pods placed in the meantime see it.
    this.assume(key, node.metadata.name)
    this.pending.delete(key)
    let bound = false
    try {
      bound = await this.bind(pod, node)
    } finally {
      if (!bound) this.giveUp(key)
    }
    return undefined
  }

  /**
   * Returns false when the pod is gone or was already bound. Throws when the binding is refused.
   */
  private async bind(pod: Stored<Pod>, node: Stored<Node>): Promise<boolean> {
    const { name, namespace, uid } = pod.metadata
    const answer = await this.client.post(PODS, namespace, name, 'binding', {
      apiVersion: 'v1',
      kind: 'Binding',
      metadata: { name, namespace, uid },
      target: { apiVersion: 'v1', kind: 'Node', name: node.metadata.name },
    })
    if (answer.is === 'Ok') return true
    if (answer.status === 409) {
      // Already bound: an earlier response was lost.
      const existing = await this.client.get<Pod>(PODS, namespace, name)
      if (existing === undefined) return false
      if (existing.spec?.nodeName === undefined)
        throw new Error(`cannot bind pod ${objectKey(pod)}: ${answer.message}`)
      this.pods.learn(existing)
    } else if (answer.status !== 404)
      throw new Error(`cannot bind pod ${objectKey(pod)}: ${answer.message}`)
    return false
  }

  private assume(key: string, node: string): void {
    this.assumed.set(key, node)
    let on = this.assumedOn.get(node)
    if (on === undefined) this.assumedOn.set(node, (on = new Set()))
    on.add(key)
  }
  private forget(key: string): string | undefined {
    const node = this.assumed.get(key)
    this.assumed.delete(key)
    if (node !== undefined) this.assumedOn.get(node)?.delete(key)
    return node
  }
  /** Frees the pod's place and requeues the pods that may fit there. */
  private giveUp(key: string): void {
    const node = this.forget(key)
    if (node !== undefined) this.retry(this.nodes.get(node))
  }

  private podsOn(node: string): readonly Stored<Pod>[] {
    const known = this.pods.by('node', node)
    const waiting = this.assumedOn.get(node)
    if (waiting === undefined || waiting.size === 0) return known
    return [...known, ...[...waiting].flatMap((key) => this.pods.get(key) ?? [])]
  }

  private choose(
    pod: Stored<Pod>,
    pin: ReturnType<typeof pinnedTo>,
  ): { readonly node?: Stored<Node>; readonly why: string } {
    const reasons = new Map<string, number>()
    const refuse = (reason: string) => void reasons.set(reason, (reasons.get(reason) ?? 0) + 1)
    const best: { node?: Stored<Node>; load: number } = { load: Number.POSITIVE_INFINITY }
    const skewOn = spreadFilter(pod, this.nodes.all(), ({ metadata }) => this.podsOn(metadata.name))
    let feasible = 0
    for (const node of this.candidates(pin)) {
      const taint = keptOutBy(pod, node)
      const skew = skewOn(node)
      if (!wantsNode(pod, node)) refuse("node(s) didn't match Pod's node affinity/selector")
      else if (taint?.key === CORDON.key) refuse('node(s) were unschedulable')
      else if (taint !== undefined)
        refuse(`node(s) had untolerated taint {${taint.key}: ${taint.value ?? ''}}`)
      else if (lacksHostPort(pod, this.podsOn(node.metadata.name)))
        refuse("node(s) didn't have free ports for the requested pod ports")
      else if (!this.reachesVolumes(pod, node))
        refuse("node(s) didn't match PersistentVolume's node affinity")
      else if (skew !== undefined) refuse(skew)
      else if (this.repelled(pod, node)) refuse("node(s) didn't match pod anti-affinity rules")
      else {
        const load =
          this.pods.count('node', node.metadata.name) -
          UNCOUNTED.filter(
            (name) => this.pods.get(`kube-system/${name}-${node.metadata.name}`) !== undefined,
          ).length +
          (this.assumedOn.get(node.metadata.name)?.size ?? 0)
        if (load < best.load) {
          best.node = node
          best.load = load
        }
        if (++feasible >= SAMPLE) break
      }
    }
    if (best.node !== undefined) return { node: best.node, why: '' }
    if (pin !== undefined) refuse("node(s) didn't match Pod's node affinity/selector")
    return {
      why: `0/${this.nodes.size} nodes are available: ${[...reasons].map(([reason, count]) => `${count} ${reason}`).join(', ')}.`,
    }
  }

  private reachesVolumes({ metadata, spec }: Stored<Pod>, node: Node): boolean {
    return (spec?.volumes ?? [])
      .flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [])
      .flatMap((claim) => this.volumes.by('claim', `${metadata.namespace ?? ''}/${claim}`))
      .every((volume) => isVolumeReachable(volume, node))
  }

  private *candidates(pin: ReturnType<typeof pinnedTo>): Generator<Stored<Node>> {
    if (pin !== undefined) {
      for (const value of pin.values) {
        const named = pin.by === 'name' ? [this.nodes.get(value)] : this.nodes.by('hostname', value)
        for (const node of named) if (node !== undefined) yield node
      }
      return
    }
    // Starting at another node each time spreads the pods and keeps the sample fair.
    this.start = this.order.length === 0 ? 0 : (this.start + 1) % this.order.length
    for (let i = 0; i < this.order.length; i++) {
      const node = this.nodes.get(this.order[(this.start + i) % this.order.length] ?? '')
      if (node !== undefined) yield node
    }
  }

  /**
   * Checks required anti-affinity in both directions: of the pod against those on the node, and of
   * those against the pod.
   */
  private repelled(pod: Stored<Pod>, node: Stored<Node>): boolean {
    const existing = this.podsOn(node.metadata.name)
    return existing.some(
      (other) =>
        !isTerminal(other) &&
        other.metadata.uid !== pod.metadata.uid &&
        (repels(pod, other) || repels(other, pod)),
    )
  }

  private async reportUnschedulable(pod: Stored<Pod>, message: string): Promise<void> {
    const reported = pod.status?.conditions?.find(({ type }) => type === 'PodScheduled')
    if (reported?.message === message) return
    const condition = {
      type: 'PodScheduled',
      status: 'False',
      reason: 'Unschedulable',
      message,
      lastProbeTime: null,
      lastTransitionTime: formatTime(this.client.clock.wall()),
    }
    const others = pod.status?.conditions?.filter(({ type }) => type !== 'PodScheduled') ?? []
    await this.client.update(
      PODS,
      pod,
      { status: { conditions: [...others, condition] } },
      { subresource: 'status' },
    )
  }
}

function repels(pod: Stored<Pod>, other: Stored<Pod>): boolean {
  const terms = pod.spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution
  return terms?.some((term) => applies(term, pod, other)) ?? false
}

function applies(term: PodAffinityTerm, pod: Stored<Pod>, other: Stored<Pod>): boolean {
  if (term.topologyKey !== 'kubernetes.io/hostname') return false
  const everywhere =
    term.namespaceSelector !== undefined && Object.keys(term.namespaceSelector).length === 0
  const namespaces = term.namespaces ?? [pod.metadata.namespace ?? '']
  return (
    (everywhere || namespaces.includes(other.metadata.namespace ?? '')) &&
    selects(term.labelSelector, other.metadata.labels)
  )
}

function changesSpread(before: Pod | undefined, after: Pod | undefined): boolean {
  return (
    before?.spec?.nodeName !== after?.spec?.nodeName ||
    before?.metadata?.deletionTimestamp !== after?.metadata?.deletionTimestamp ||
    differs(before?.metadata?.labels, after?.metadata?.labels)
  )
}

function differs(a: unknown, b: unknown): boolean {
  return a !== b && JSON.stringify(a) !== JSON.stringify(b)
}
