import { formatMicroTime } from '../../base/clock.ts'
import type { Lease, Node, Pod } from '../../kube/objects/types.ts'
import { isTerminal, isTrue, LEASES, NODES, PODS, type Stored } from '../kinds.ts'
import { pause } from '../timers.ts'
import type { Kubelet, Machine, MachineFleet, PodHost } from './model.ts'
import { newNode, nodeStatus } from './node-object.ts'
import { type PodRunner, runPod } from './pod-runner.ts'
import type { StaticPods } from './static-pods.ts'

export function createKubelet(host: PodHost, staticPods: StaticPods | undefined): Kubelet {
  return new SimulatedKubelet(host, staticPods)
}

class SimulatedKubelet implements Kubelet {
  nodeUID: string | undefined
  private readonly host: PodHost
  private readonly fleet: MachineFleet
  readonly machine: Machine
  private readonly staticPods: StaticPods | undefined
  private readonly runners = new Map<string, PodRunner>()
  private session: AbortController | undefined
  private synced = false

  private reported:
    | { readonly ready: boolean; readonly diskPressure: boolean; readonly at: number }
    | undefined
  reportedStatus: Node['status']

  constructor(host: PodHost, staticPods: StaticPods | undefined) {
    this.host = host
    this.fleet = host.fleet
    this.machine = host.machine
    this.staticPods = staticPods
    this.fleet.signal.addEventListener('abort', () => {
      this.session?.abort()
      for (const runner of this.runners.values()) runner.kill()
    })
  }

  private async run(signal: AbortSignal, afterBoot: boolean): Promise<void> {
    await this.repeat(signal, () => this.register())
    await this.repeat(signal, () => this.renew())
    if (signal.aborted) return
    // After a boot it takes a moment until the network is up.
    await this.repeat(signal, () => this.report(afterBoot))
    await this.staticPods?.report().catch(() => {})
    this.syncPods(afterBoot)
    if (afterBoot) {
      await pause(this.fleet.clock, 2000 + this.fleet.random() * 3000, signal)
      await this.repeat(signal, () => this.report(false))
    }
    // Spread the heartbeats of many machines, as if they had started at different times.
    await pause(this.fleet.clock, this.fleet.random() * this.fleet.heartbeatMs, signal)
    let renewedAt = this.fleet.clock.mono()
    let reportUntil = 0
    while (!signal.aborted) {
      await this.repeat(signal, () => this.renew())
      const now = this.fleet.clock.mono()
      // After missed heartbeats the Node may be set to Ready Unknown, even a moment later. The real
      // kubelet notices that and reports its status.
      if (now - renewedAt > 2 * this.fleet.heartbeatMs)
        reportUntil = now + 3 * this.fleet.heartbeatMs
      renewedAt = now
      // Like the real status manager, correct pod statuses that controllers overwrote while the
      // node was unreachable.
      if (!this.machine.trouble.notReady)
        for (const runner of this.runners.values()) runner.serviceUp()
      if (
        now < reportUntil ||
        this.reported?.ready === this.machine.trouble.notReady ||
        this.reported?.diskPressure !== this.machine.trouble.diskPressure ||
        now - (this.reported?.at ?? 0) >= this.fleet.statusEveryMs
      )
        await this.repeat(signal, () => this.report(false))
      if (this.machine.trouble.diskPressure)
        for (const runner of this.runners.values()) runner.evict()
      await this.staticPods?.report().catch(() => {})
      await pause(this.fleet.clock, this.fleet.heartbeatMs, signal)
    }
  }

  /** Repeats `what` until it succeeds or the session is over. */
  private async repeat(signal: AbortSignal, what: () => Promise<void>): Promise<void> {
    while (!signal.aborted) {
      try {
        return await what()
      } catch (error) {
        this.fleet.log.debug('kubelet request failed, retrying', { node: this.machine.name, error })
        await pause(this.fleet.clock, 1000, signal)
      }
    }
  }

  private async register(): Promise<void> {
    const known = await this.host.client.get<Node>(NODES, undefined, this.machine.name)
    if (known !== undefined) {
      this.nodeUID = known.metadata.uid
      return
    }
    const answer = await this.host.client.create<Node>(
      NODES,
      newNode(this.machine, this.fleet.clock.wall(), this.fleet.kubeletEndpoint),
    )
    if (answer.is === 'Failed')
      throw new Error(`cannot register node ${this.machine.name}: ${answer.message}`)
    this.nodeUID = answer.object.metadata.uid
  }

  private async renew(): Promise<void> {
    const renewTime = formatMicroTime(this.fleet.clock.wall())
    if (this.host.reachable() && this.fleet.renewLease?.(this.machine.name, renewTime) === true)
      return
    const spec = { renewTime, holderIdentity: this.machine.name, leaseDurationSeconds: 40 }
    const answer = await this.host.client.patch<Lease>(
      LEASES,
      'kube-node-lease',
      this.machine.name,
      { spec },
    )
    if (answer.is === 'Ok') return
    if (answer.status !== 404)
      throw new Error(`cannot renew the Lease of node ${this.machine.name}: ${answer.message}`)
    await this.host.client.create<Lease>(LEASES, {
      metadata: { name: this.machine.name, namespace: 'kube-node-lease' },
      spec,
    })
  }

  /**
   * Writes the Node's status. A deleted Node is not created again until the kubelet restarts, as
   * with the real one.
   */
  private async report(starting: boolean): Promise<void> {
    const node = await this.host.client.get<Node>(NODES, undefined, this.machine.name)
    if (node === undefined || node.metadata.uid !== this.nodeUID) return
    const ready = !this.machine.trouble.notReady && !starting
    const { diskPressure } = this.machine.trouble
    const written = await this.host.client.update(
      NODES,
      node,
      {
        status: nodeStatus(this.machine, node.status, {
          ready,
          wallMs: this.fleet.clock.wall(),
          endpoint: this.fleet.kubeletEndpoint,
        }),
      },
      { subresource: 'status' },
    )
    this.reported = { ready, diskPressure, at: this.fleet.clock.mono() }
    this.reportedStatus = written?.status
  }

  private syncPods(afterBoot: boolean): void {
    this.synced = true
    const here = this.fleet.pods.by('node', this.machine.name)
    const uids = new Set(here.map(({ metadata }) => metadata.uid))
    for (const [uid, runner] of this.runners) {
      if (!uids.has(uid)) {
        runner.kill()
        this.runners.delete(uid)
      } else runner.serviceUp()
    }
    for (const pod of here) this.syncPod(pod, afterBoot)
  }

  private syncPod(pod: Stored<Pod>, afterBoot: boolean): void {
    if (pod.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined) return
    const { uid, deletionTimestamp, deletionGracePeriodSeconds } = pod.metadata
    let runner = this.runners.get(uid)
    if (runner === undefined) {
      if (isTerminal(pod)) {
        if (deletionTimestamp !== undefined)
          void this.host.client
            .delete(PODS, pod.metadata.namespace, pod.metadata.name, { uid, graceSeconds: 0 })
            .catch(() => {})
        return
      }
      runner = runPod(this.host, pod, afterBoot)
      this.runners.set(uid, runner)
    }
    if (deletionTimestamp !== undefined) runner.terminate((deletionGracePeriodSeconds ?? 30) * 1000)
  }

  get ready(): boolean {
    return isTrue(this.reportedStatus?.conditions, 'Ready')
  }

  get processes(): number {
    let sum = 0
    for (const runner of this.runners.values()) sum += runner.running
    return sum
  }

  start(afterBoot: boolean): void {
    this.session?.abort()
    this.session = new AbortController()
    this.fleet.kubelets.set(this.machine.name, this)
    void this.run(this.session.signal, afterBoot)
  }

  stop(): void {
    this.session?.abort()
    this.session = undefined
    this.synced = false
  }

  powerLoss(): void {
    for (const runner of this.runners.values()) runner.kill()
    this.runners.clear()
  }

  onPod(before: Stored<Pod> | undefined, after: Stored<Pod> | undefined): void {
    if (!this.synced) return
    const gone =
      after === undefined
        ? before
        : before !== undefined && before.metadata.uid !== after.metadata.uid
          ? before
          : undefined
    if (gone !== undefined) {
      this.runners.get(gone.metadata.uid)?.kill()
      this.runners.delete(gone.metadata.uid)
    }
    if (after !== undefined) this.syncPod(after, false)
  }

  reportNow(): void {
    if (this.session !== undefined && this.synced)
      void this.repeat(this.session.signal, () => this.report(false))
  }
}
