import { skewed } from '../clock.ts'
import { NODES } from '../kinds.ts'
import { after } from '../timers.ts'
import { createKubelet } from './kubelet.ts'
import type {
  MachineFleet,
  FullSpec,
  PodHost,
  Machine,
  MachineEvent,
  MachineEventKind,
  MachineSpec,
  ServiceProcess,
  Trouble,
} from './model.ts'
import { between } from './container-process.ts'
import { createStaticPods } from './static-pods.ts'

/** The initial state of `Machine.trouble`. */
export const noTrouble: Trouble = {
  programFailures: 0,
  dieAfterReplace: 0,
  hangs: false,
  diskFull: false,
  diskPressure: false,
  notReady: false,
  notVoter: false,
  kubeletStartMs: 0,
  controlPlanePullMs: 0,
  keepsStartTimes: false,
  badRelease: false,
  payload: {},
  payloadCopyFails: false,
  rebootRequired: false,
}

/**
 * RKE2 removes the old static pods when the kubelet has not restarted them for this long after
 * its own start.
 */
const STATIC_PODS_KEPT_MS = 20_000

/** RestartSec of the systemd unit. */
const RESTART_SEC_MS = 5000

/** How long a release with the fault `diesAfterServing` serves. */
const SERVES_MS = 5000
const POLL_MS = 1000

/** Creates a machine and powers it on. Its kubelet registers the Node. */
export function createMachine(shared: MachineFleet, given: MachineSpec): Machine {
  const { clockAheadMs: wallOffsetMs = 0 } = given
  const fleet =
    wallOffsetMs === 0 ? shared : { ...shared, clock: skewed(shared.clock, { wallOffsetMs }) }
  const { clock, random } = fleet
  const spec = withDefaults(given)
  const isMember = spec.roles.includes('etcd')
  const timeline: MachineEvent[] = []
  const pulled = new Map((spec.images ?? []).map((image) => [image, clock.wall()]))
  const trouble: Trouble = { ...noTrouble }
  const bootListeners: ((machine: Machine) => void)[] = []
  let power: 'on' | 'off' = 'on'
  let service: 'up' | 'down' = 'down'
  let serviceProcess: ServiceProcess | undefined
  let onDisk = spec.version
  let running = spec.version
  let bootID = uuid(random)
  let removed = false
  /** The binary on disk has served and died. */
  let hasDied = false
  /** Counts starts and stops, so that an outdated start does nothing. */
  let generation = 0

  const note = (what: MachineEventKind, detail = ''): void =>
    void timeline.push({ at: clock.mono(), what, detail })

  const newProcess = (): ServiceProcess => ({ version: onDisk, startedAt: clock.wall() })

  function goDown(): void {
    generation++
    serviceProcess = undefined
    if (service === 'down') return
    service = 'down'
    note('serviceDown', running)
    if (isMember && staticPods === undefined) fleet.etcd.set(spec.name, false)
    kubelet.stop()
  }

  function startIn(ms: number, afterBoot: boolean): void {
    const startedIn = ++generation
    after(clock, ms, () => {
      if (startedIn !== generation || power === 'off' || fleet.signal.aborted) return
      const fault = fleet.releases.get(onDisk)
      const crashes = trouble.badRelease || (fault === 'diesAfterServing' && hasDied)
      const bad = crashes ? 'crash' : fault
      if (bad === 'crash') serviceProcess = undefined
      else if (serviceProcess?.version !== onDisk) serviceProcess = newProcess()
      if (bad === 'crash' || bad === 'hang') {
        note('startFailed', onDisk)
        // systemd keeps restarting a crashing release. It comes up once there is another binary on
        // disk.
        if (bad === 'crash') startIn(RESTART_SEC_MS, afterBoot)
        return
      }
      service = 'up'
      running = onDisk
      note('serviceUp', running)
      if (isMember) fleet.etcd.setRelease(spec.name, running)
      if (staticPods !== undefined) staticPods.renew(running)
      else if (isMember) fleet.etcd.set(spec.name, true)
      kubelet.start(afterBoot)
      if (bad === 'diesAfterServing') dieAfterServing(startedIn)
    })
  }

  function dieAfterServing(startedIn: number): void {
    const serves = machine.controlPlaneUp && !machine.unfinishedPods.includes('kube-apiserver')
    after(clock, serves ? SERVES_MS : POLL_MS, () => {
      if (startedIn !== generation || fleet.signal.aborted) return
      if (!serves) return dieAfterServing(startedIn)
      hasDied = true
      machine.restartService()
    })
  }

  const machine: Machine = {
    name: spec.name,
    spec,
    get power() {
      return power
    },
    get service() {
      return service
    },
    get serviceProcess() {
      return serviceProcess
    },
    get onDisk() {
      return onDisk
    },
    get running() {
      return running
    },
    get bootID() {
      return bootID
    },
    get nodeUID() {
      return kubelet.nodeUID
    },
    get ready() {
      return kubelet.ready
    },
    get controlPlaneUp() {
      return staticPods?.running ?? true
    },
    get unfinishedPods() {
      return staticPods?.unfinished ?? []
    },
    get staticPods() {
      return staticPods?.containers ?? new Map()
    },
    get reportedStatus() {
      return kubelet.reportedStatus
    },
    etcd: fleet.etcd,
    images: pulled,
    get processes() {
      return kubelet.processes
    },
    timeline,
    trouble,
    replaceBinary(version) {
      onDisk = version
      hasDied = false
      note('replaced', version)
    },
    restartService() {
      if (power === 'off') return
      goDown()
      serviceProcess = newProcess()
      const ms = between(random, spec.restartMs) + trouble.kubeletStartMs
      startIn(ms, false)
      if (staticPods === undefined || ms <= STATIC_PODS_KEPT_MS) return
      const startedIn = generation
      after(clock, STATIC_PODS_KEPT_MS, () => {
        if (startedIn === generation) staticPods.end('core')
      })
    },
    powerOff() {
      if (power === 'off') return
      goDown()
      staticPods?.end('all')
      power = 'off'
      note('powerOff')
      kubelet.powerLoss()
    },
    powerOn() {
      if (power === 'on' || removed) return
      power = 'on'
      bootID = uuid(random)
      trouble.rebootRequired = false
      note('powerOn', bootID)
      for (const listener of bootListeners) listener(machine)
      startIn(between(random, spec.bootMs) + trouble.kubeletStartMs, true)
    },
    onBoot: (listener) => void bootListeners.push(listener),
    reboot() {
      machine.powerOff()
      machine.powerOn()
    },
    remove() {
      machine.powerOff()
      removed = true
    },
    async recreate() {
      await fleet.client('admin').delete(NODES, undefined, spec.name)
      if (power === 'on') machine.restartService()
    },
    flap({ times, everyMs }) {
      const turnTo = (left: number): void => {
        trouble.notReady = left % 2 === 1
        kubelet.reportNow()
        if (left > 0) after(clock, everyMs, () => turnTo(left - 1))
      }
      turnTo(times * 2 - 1)
    },
  }
  const reachable = (): boolean => staticPods?.reachable ?? true
  const host: PodHost = {
    fleet,
    machine,
    reachable,
    client: fleet.client(`system:node:${spec.name}`, reachable),
    pulled,
    up: () => service === 'up',
    note,
  }
  const staticPods =
    spec.distro === 'rke2' && spec.os === 'linux' ? createStaticPods(host) : undefined
  const kubelet = createKubelet(host, staticPods)
  startIn(0, false)
  return machine
}

const withDefaults = (given: MachineSpec): FullSpec => ({
  ...given,
  roles: given.roles ?? (given.role === 'server' ? ['control-plane', 'etcd'] : []),
  distro: given.version.includes('+k3s') ? 'k3s' : 'rke2',
  os: given.os ?? 'linux',
  arch: given.arch ?? 'amd64',
  pullMs: given.pullMs ?? 2000,
  restartMs: given.restartMs ?? [1000, 5000],
  bootMs: given.bootMs ?? [20_000, 60_000],
  replaceMs: given.replaceMs ?? [1500, 9000],
})

/** Returns a random UUID of version 4. */
function uuid(random: () => number): string {
  const digit = (): string => Math.floor(random() * 16).toString(16)
  return 'xxxxxxxx-xxxx-4xxx-axxx-xxxxxxxxxxxx'.replace(/x/g, digit)
}
