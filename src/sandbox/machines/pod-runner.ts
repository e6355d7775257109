import { formatTime } from '../../base/clock.ts'
import type { Container, Pod, PodStatus } from '../../kube/objects/types.ts'
import { objectKey, PODS, type Stored } from '../kinds.ts'
import { probeProgram } from '../programs/probe.ts'
import { after, pause } from '../timers.ts'
import { checkVolumes, ConfigError, resolveEnv } from './container-env.ts'
import {
  hex,
  isMissing,
  KILLED,
  readyDelay,
  runContainerProgram,
  runWorkload,
  whenKilled,
} from './container-process.ts'
import { EVICTED_FOR_DISK, isCriticalPod, REJECTED_FOR_DISK } from './disk-pressure.ts'
import { backOffMessage, splitImage } from './images.ts'
import type { MachineFleet, PodHost } from './model.ts'
import { hasNetworkFault } from './pod-network.ts'
import { type ContainerView, initialView, podPhaseOf, podStatus } from './pod-status.ts'

/** The kubelet forgets the earlier crashes of a container that has run this long. */
const BACK_OFF_RESET_MS = 600_000

/**
 * Runs one pod on one machine. Its containers keep running while containerd and kubelet restart.
 */
export interface PodRunner {
  /** Number of running containers. */
  readonly running: number
  /**
   * Ends the pod because it is being deleted: SIGTERM, after the grace period SIGKILL, then the
   * object is removed.
   */
  terminate(graceMs: number): void
  /** Kills a pod that is not critical, for lack of disk space. Its object stays, as Failed. */
  evict(): void
  /**
   * containerd and kubelet are back: reports what happened in the meantime and continues what had
   * to wait.
   */
  serviceUp(): void
  /**
   * The object is gone or the machine has lost power: ends everything at once and reports nothing.
   */
  kill(): void
}

/** Starts a pod. `afterBoot`: the containers in the pod's status ended with the last boot. */
export function runPod(host: PodHost, pod: Stored<Pod>, afterBoot: boolean): PodRunner {
  return new RunningPod(host, pod, afterBoot)
}

class RunningPod implements PodRunner {
  running = 0
  private readonly host: PodHost
  private readonly pod: Stored<Pod>
  private readonly clock: MachineFleet['clock']
  private readonly policy: string
  private readonly stop = new AbortController()
  private readonly kill9 = new AbortController()
  private readonly initSpecs: readonly Container[]
  private readonly mainSpecs: readonly Container[]
  private readonly init: ContainerView[]
  private readonly main: ContainerView[]
  private readonly startTime: string
  private readonly driven: Promise<void>
  private written: PodStatus | undefined
  private dead = false
  private terminating = false
  /** Set once the kubelet has rejected or evicted the pod. */
  private removal: PodStatus | undefined

  private dirty = false
  private writing = false
  private wakeUp: (() => void)[] = []

  constructor(host: PodHost, pod: Stored<Pod>, afterBoot: boolean) {
    this.host = host
    this.pod = pod
    this.clock = host.fleet.clock
    this.policy = pod.spec?.restartPolicy ?? 'Always'
    this.initSpecs = pod.spec?.initContainers ?? []
    this.mainSpecs = pod.spec?.containers ?? []
    this.init = this.initSpecs.map((spec) => initialView(pod, spec, 'PodInitializing'))
    const reason = this.initSpecs.length > 0 ? 'PodInitializing' : 'ContainerCreating'
    this.main = this.mainSpecs.map((spec) => initialView(pod, spec, reason))
    this.startTime = pod.status?.startTime ?? formatTime(this.clock.wall())
    this.written = pod.status
    const lost = afterBoot && this.loseContainers()
    const isNew = pod.status?.startTime === undefined
    if (isNew && host.machine.trouble.diskPressure && !isCriticalPod(pod))
      this.removal = REJECTED_FOR_DISK
    const isOver = lost || this.removal !== undefined
    if (isOver) this.queueStatus()
    this.driven = isOver
      ? Promise.resolve()
      : this.drive().catch((error: unknown) => this.logFailure(error))
  }

  private logFailure(error: unknown): void {
    this.host.fleet.log.error('pod runner failed', { pod: objectKey(this.pod), error })
  }

  private wake(): void {
    const waiting = this.wakeUp
    this.wakeUp = []
    for (const resolve of waiting) resolve()
  }

  /** Waits until containers can be started. Returns false when the pod is ending. */
  private async canStart(): Promise<boolean> {
    while (!this.stop.signal.aborted && !this.host.up())
      await new Promise<void>((resolve) => this.wakeUp.push(resolve))
    return !this.stop.signal.aborted
  }

  private async drive(): Promise<void> {
    if (!(await this.mountVolumes())) return
    if (this.lacksNetwork()) this.queueStatus()
    while (this.lacksNetwork()) if (!(await pause(this.clock, 5000, this.stop.signal))) return
    for (const [i, spec] of this.initSpecs.entries())
      if (!(await this.runToCompletion(spec, this.init[i] as ContainerView, true))) return
    await Promise.all(
      this.mainSpecs.map((spec, i) =>
        this.runToCompletion(spec, this.main[i] as ContainerView, false),
      ),
    )
  }

  private lacksNetwork(): boolean {
    const { fleet, machine } = this.host
    if (this.pod.spec?.hostNetwork === true) return false
    return machine.trouble.notReady || hasNetworkFault(fleet, machine, 'newPods')
  }

  /** containerd needs the network plugin to take down the network of a pod that has one. */
  private cannotStop(): boolean {
    const hasNetwork =
      this.pod.spec?.hostNetwork !== true &&
      [...this.init, ...this.main].some(({ containerID }) => containerID !== '')
    return hasNetwork && this.host.machine.trouble.notReady
  }

  private async mountVolumes(): Promise<boolean> {
    for (let reported = false; await this.canStart(); reported = true) {
      try {
        await checkVolumes(this.host.client, this.pod)
        return true
      } catch (error) {
        if (!(error instanceof ConfigError)) continue
        if (!reported) this.queueStatus()
        await pause(this.clock, 5000, this.stop.signal)
      }
    }
    return false
  }

  /**
   * Pulls the image and runs the container as often as the restart policy says. Returns true when
   * it succeeded and will not run again.
   */
  private async runToCompletion(
    spec: Container,
    view: ContainerView,
    isInit: boolean,
  ): Promise<boolean> {
    if (view.state.terminated?.exitCode === 0 && (isInit || this.policy !== 'Always')) return true
    for (let crashes = 0; ; crashes++) {
      if (!(await this.pull(spec, view)) || !(await this.canStart())) return false
      const env = await this.environment(spec, view)
      if (env === undefined) return false
      const startedAt = this.clock.mono()
      const code = await this.execute(spec, view, env, isInit)
      if (this.clock.mono() - startedAt > BACK_OFF_RESET_MS) crashes = 0
      if (this.stop.signal.aborted) return false
      if (code === 0 && (isInit || this.policy !== 'Always')) return true
      if (this.policy === 'Never') return false
      view.lastState = view.state
      view.state = {
        waiting: {
          reason: 'CrashLoopBackOff',
          message: `back-off restarting failed container ${spec.name} in pod ${this.pod.metadata.name}`,
        },
      }
      this.queueStatus()
      await pause(this.clock, Math.min(10_000 * 2 ** crashes, 300_000), this.stop.signal)
      view.restartCount++
    }
  }

  private async pull(spec: Container, view: ContainerView): Promise<boolean> {
    const image = spec.image ?? ''
    const always = spec.imagePullPolicy === 'Always'
    for (let waitMs = 10_000; await this.canStart(); waitMs = Math.min(waitMs * 2, 300_000)) {
      const present = this.host.pulled.has(image)
      if (present && !always) return true
      if (!present) this.queueStatus()
      await pause(
        this.clock,
        present ? 200 : this.host.machine.spec.pullMs * (0.5 + this.host.fleet.random()),
        this.stop.signal,
      )
      if (!(await this.canStart())) return false
      const refusal =
        this.host.machine.trouble.diskFull && !present
          ? `failed to pull image "${image}": write /var/lib/rancher: no space left on device`
          : this.host.fleet.images.refusal(image)
      if (refusal === undefined) {
        this.host.pulled.set(image, this.clock.wall())
        return true
      }
      view.state = { waiting: { reason: 'ErrImagePull', message: refusal } }
      this.queueStatus()
      await pause(this.clock, Math.min(1000, waitMs), this.stop.signal)
      const message = backOffMessage(image, refusal, this.host.machine.running)
      view.state = { waiting: { reason: 'ImagePullBackOff', message } }
      this.queueStatus()
      await pause(this.clock, waitMs, this.stop.signal)
    }
    return false
  }

  private async environment(
    spec: Container,
    view: ContainerView,
  ): Promise<Readonly<Record<string, string>> | undefined> {
    while (await this.canStart()) {
      try {
        return await resolveEnv(this.host.client, this.pod, spec)
      } catch (error) {
        if (error instanceof ConfigError) {
          view.state = { waiting: { reason: 'CreateContainerConfigError', message: error.message } }
          this.queueStatus()
        }
        await pause(this.clock, 10_000, this.stop.signal)
      }
    }
    return undefined
  }

  private async execute(
    spec: Container,
    view: ContainerView,
    env: Readonly<Record<string, string>>,
    isInit: boolean,
  ): Promise<number> {
    const image = splitImage(spec.image ?? '')
    const program =
      spec.name === 'network-probe'
        ? probeProgram(this.host.fleet)
        : this.host.fleet.programs.get(image.repository)
    view.imageID = this.host.fleet.images.idOf(spec.image ?? '')
    view.containerID = `containerd://${hex(this.host.fleet.random)}${hex(this.host.fleet.random)}`
    if (isMissing(spec.command?.[0])) {
      const message = `failed to create containerd task: failed to create shim task: OCI runtime create failed: exec: "${spec.command?.[0] ?? ''}": stat ${spec.command?.[0] ?? ''}: no such file or directory: unknown`
      view.state = {
        terminated: {
          exitCode: 128,
          reason: 'StartError',
          message,
          startedAt: formatTime(0),
          finishedAt: formatTime(this.clock.wall()),
          containerID: view.containerID,
        },
      }
      this.queueStatus()
      return 128
    }
    const startedAt = formatTime(this.clock.wall())
    view.state = { running: { startedAt } }
    const readyInMs = readyDelay(this.host.fleet, spec, program !== undefined || isInit)
    view.ready = readyInMs === 0 && !isInit
    this.running++
    this.queueStatus()
    const probe = { hasStarted: view.ready, passes: true }
    const cancel =
      readyInMs === 0
        ? undefined
        : after(this.clock, readyInMs, () => {
            probe.hasStarted = true
            view.ready = probe.passes
            this.queueStatus()
          })
    const left: { message?: string } = {}
    const run = {
      host: this.host,
      pod: this.pod,
      spec,
      env,
      sigterm: this.stop.signal,
      sigkill: this.kill9.signal,
      isDead: () => this.dead,
      leaveMessage: (text: string) => void (left.message = text),
      setServing: (isServing: boolean) => {
        probe.passes = isServing
        if (!probe.hasStarted || view.ready === isServing) return
        view.ready = isServing
        this.queueStatus()
      },
    }
    // `true` and the copy of a release are no upgrades, so they are left out of the timeline.
    const exited =
      spec.command?.[0] === 'true' || spec.name === 'copy-release'
        ? Promise.resolve(0)
        : program === undefined
          ? runWorkload(run)
          : runContainerProgram(run, program)
    const code = await Promise.race([exited, whenKilled(run, exited)])
    cancel?.()
    probe.hasStarted = false
    this.running--
    view.ready = false
    // A container that ends while containerd is down leaves no exit code, because the restarting
    // containerd discards its shim.
    const known = this.host.up()
    const finishedAt = formatTime(this.clock.wall())
    const reason = !known ? 'Unknown' : code === 0 ? 'Completed' : 'Error'
    view.state = {
      terminated: {
        exitCode: known ? code : 255,
        reason,
        ...(known ? left : {}),
        startedAt,
        finishedAt,
        containerID: view.containerID,
      },
    }
    if (!this.terminating) this.queueStatus()
    return known ? code : 255
  }

  private queueStatus(): void {
    this.dirty = true
    if (this.writing || this.dead) return
    this.writing = true
    queueMicrotask(() => void this.write())
  }

  private async write(): Promise<void> {
    while (this.dirty && !this.dead && this.host.up()) {
      this.dirty = false
      const status = this.statusNow()
      try {
        const answer = await this.host.client.update(
          PODS,
          this.pod,
          { status },
          { subresource: 'status' },
        )
        this.written = status
        if (answer !== undefined) this.host.fleet.pods.learn(answer)
      } catch {
        this.dirty = true
        await pause(this.clock, 1000, this.kill9.signal)
      }
    }
    this.writing = false
  }

  private statusNow(): PodStatus {
    if (this.removal === REJECTED_FOR_DISK) return this.removal
    return { ...this.statusOfContainers(), ...this.removal }
  }

  private statusOfContainers(): PodStatus {
    const ended = this.terminating && this.running === 0
    const phase = !ended
      ? podPhaseOf(this.pod, this.init, this.main)
      : this.main.every(({ state }) => state.terminated?.exitCode === 0)
        ? 'Succeeded'
        : 'Failed'
    const status = podStatus(this.pod, this.written, {
      phase,
      init: this.init,
      main: this.main,
      startTime: this.startTime,
      hostIP: '10.0.0.1',
      now: formatTime(this.clock.wall()),
    })
    // Keep the conditions of other components, such as an eviction's DisruptionTarget.
    const ours = new Set(status.conditions?.map(({ type }) => type))
    const others =
      this.host.fleet.pods
        .get(objectKey(this.pod))
        ?.status?.conditions?.filter(({ type }) => !ours.has(type)) ?? []
    return others.length === 0
      ? status
      : { ...status, conditions: [...(status.conditions ?? []), ...others] }
  }

  private async end(graceMs: number): Promise<void> {
    const cancel = after(this.clock, graceMs, () => this.kill9.abort())
    this.stop.abort()
    this.wake()
    await this.driven
    cancel()
    while (!this.dead) {
      if (!this.host.up() || this.cannotStop()) {
        await new Promise<void>((resolve) => this.wakeUp.push(resolve))
        continue
      }
      // Like the kubelet, report every container as terminated, even one that never started.
      if (this.init.length === 0)
        for (const view of this.main)
          if (view.state.terminated === undefined)
            view.state = { terminated: notFound(this.clock.wall()) }
      try {
        if (this.written?.phase !== 'Succeeded' && this.written?.phase !== 'Failed') {
          await this.host.client.update(
            PODS,
            this.pod,
            { status: this.statusNow() },
            { subresource: 'status' },
          )
        }
        await this.host.client.remove(PODS, this.pod, { graceSeconds: 0 })
        return
      } catch {
        await pause(this.clock, 1000, this.kill9.signal)
      }
    }
  }

  /**
   * After a boot no container runs: with policy Never they have failed, otherwise they restart.
   * Returns true when the pod is over.
   */
  private loseContainers(): boolean {
    const started = [...this.init, ...this.main].some(
      ({ state }) => state.running !== undefined || state.terminated !== undefined,
    )
    if (!started) return false
    const terminated = notFound(this.clock.wall())
    for (const view of [...this.init, ...this.main]) {
      view.ready = false
      if (this.policy === 'Never' && view.state.terminated === undefined)
        view.state = { terminated }
      else if (view.state.running !== undefined) {
        view.lastState = { terminated }
        view.state = { waiting: { reason: 'ContainerCreating' } }
        view.restartCount++
      }
    }
    return this.policy === 'Never'
  }

  terminate(graceMs: number): void {
    if (this.terminating || this.dead) return
    this.terminating = true
    void this.end(graceMs).catch((error: unknown) => this.logFailure(error))
  }

  evict(): void {
    const hasEnded = this.written?.phase === 'Succeeded' || this.written?.phase === 'Failed'
    if (hasEnded || this.stop.signal.aborted || isCriticalPod(this.pod)) return
    this.removal ??= EVICTED_FOR_DISK
    this.stop.abort()
    this.kill9.abort()
    this.wake()
    this.queueStatus()
  }

  serviceUp(): void {
    const shown = this.host.fleet.pods.get(objectKey(this.pod))?.status
    const differs = shown?.phase !== this.written?.phase || isReady(shown) !== isReady(this.written)
    if (this.dirty || differs) this.queueStatus()
    this.wake()
  }

  kill(): void {
    this.dead = true
    this.stop.abort()
    this.kill9.abort()
    this.wake()
  }
}

const notFound = (wallMs: number) => ({
  exitCode: KILLED,
  reason: 'ContainerStatusUnknown',
  message: 'The container could not be located when the pod was terminated',
  finishedAt: formatTime(wallMs),
})

function isReady(status: PodStatus | undefined): boolean {
  return (
    status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') ??
    false
  )
}
