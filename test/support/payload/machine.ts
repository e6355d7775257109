/**
 * A scripted service for the host in memory, without a cluster: a supervisor that restarts it,
 * releases that misbehave in many ways, and faults at any step.
 */
import { posix } from 'node:path'
import type { Clock } from '../../../src/base/clock.ts'
import {
  type HostedService,
  simulatedSnapshot,
} from '../../../src/commands/sandbox/host/machine-commands.ts'
import { type Inode, MemoryDisk } from '../../../src/commands/sandbox/host/memory-disk.ts'
import { checksumOfData, fileError } from '../../../src/commands/sandbox/host/memory-files.ts'
import { memoryHost } from '../../../src/commands/sandbox/host/memory-host.ts'
import { healthyDisk, inodeOn } from '../../../src/commands/sandbox/host/memory-machine.ts'
import {
  type NewProc,
  type Proc,
  ProcessTable,
} from '../../../src/commands/sandbox/host/process-table.ts'
import {
  type BinaryFacts,
  factsInBinary,
  simulatedBinary,
} from '../../../src/commands/sandbox/host/simulated-binary.ts'
import {
  commOfPod,
  LATE_PROBES,
  podLogFolder,
  podLogLine,
  processOfPod,
  RKE2_DATA,
  simulatedManifest,
} from '../../../src/commands/sandbox/host/static-pod-files.ts'
import type { StaticPod } from '../../../src/payload/find/static-pods.ts'
import type { Host } from '../../../src/payload/machine/host.ts'

export type { Proc, StaticPod }
export { checksumOfData as sha256, simulatedSnapshot as snapshotFile }

export interface ServiceSpec {
  readonly binary: string
  readonly cmdline: string
  readonly unit?: string
  readonly environ?: string
  readonly parent?: number
  /** PID namespace and root of the service and its children, if they are not the machine's. */
  readonly place?: Pick<Proc, 'pidSpace' | 'root'>
  /** The command line of a second process of the same program, which the first one starts. */
  readonly child?: string
}

/** What a program does, and what it reports about itself. */
export interface Program extends BinaryFacts {
  readonly behaviour?:
    | 'good'
    | 'crash'
    | 'flaky'
    | 'short-lived'
    | 'hang'
    | 'deaf'
    | 'orphan'
    | 'mute'
    | 'flapping'
    | 'touch'
    | 'stumbling'
    | 'bad flag'
    | 'never ready'
  /** RKE2: the pod that rejects a flag with `bad flag`. Default: the API server. */
  readonly breaks?: StaticPod
  /** RKE2: tag of its etcd image. Two releases may have the same one. */
  readonly etcd?: string
}

export class Crash extends Error {}

/** A `stumbling` program ends this often shortly after its start, then it keeps running. */
const STUMBLES = 6
/** Long enough for a new API server to answer, and too short to count as stable. */
const SHORT_LIFE_MS = 9000
const KUBELET_MS = 2000
export const BOOT = 1_700_000_000

export const program = (about: Program): string =>
  simulatedBinary(about, about.version.includes('rke2') ? Object.values(imagesOf(about)) : [])

/** The images of RKE2's static pods and programs, named as in its releases. */
export function imagesOf({
  version,
  etcd = 'v3.5.21-k3s1-build20250612',
}: Pick<Program, 'version' | 'etcd'>) {
  const tag = version.replace('+', '-')
  return {
    etcd: `rancher/hardened-etcd:${etcd}`,
    'kube-apiserver': `rancher/hardened-kubernetes:${tag}-build20250716`,
    runtime: `rancher/rke2-runtime:${tag}`,
  }
}

const isLate = (pod: StaticPod): boolean => LATE_PROBES.has(pod)

const rejectsFlag = (pod: StaticPod, { behaviour, breaks = 'kube-apiserver' }: Program): boolean =>
  behaviour === 'bad flag' && pod === breaks

interface BackOff {
  readonly exits: number
  readonly until: number
}

/** The log of a Kubernetes component that rejects a flag. */
const REJECTED_FLAG = [
  'Error: unknown flag: --old-flag',
  'Usage:',
  ...Array<string>(500).fill('      --some-flag string   What it does.'),
  '',
]
  .map(podLogLine)
  .join('')
const REGISTRY = 'index.docker.io/'
/**
 * Measured on servers: RKE2 writes the manifests early, the kubelet replaces the pods soon after
 * its own start.
 */
const MANIFESTS_MS = 1000
const SYNC_MS = 1500
/** How long etcd and the API server need until they answer. */
const POD_MS = 3000
/** RKE2 itself ends pods that do not fit their manifest, even before there is a kubelet. */
const RECONCILE_MS = 20_000

const readProgram: (data: string) => Program | undefined = factsInBinary

/** Makes each of the functions call `check` first. */
function guard(functions: object, check: () => void): void {
  for (const [name, call] of Object.entries(functions))
    Object.assign(functions, { [name]: (...args: unknown[]) => (check(), call(...args)) })
}

const failure = (code: string): Error => fileError(code, 'as asked for')

export type Fault = 'crash' | 'ENOSPC' | 'EROFS' | 'EIO'

export function createMachine() {
  let mono = 0
  const imageFiles = new Map<string, string>()
  const timers: { at: number; run: () => void }[] = []
  let service: (ServiceSpec & { pid?: number; starts: number }) | undefined
  let kubelet: number | undefined
  /** The process that has notified systemd. */
  let ready: number | undefined
  const state = {
    ...healthyDisk(),
    /** The steps so far that changed something. */
    steps: [] as string[],
    faultAt: undefined as number | undefined,
    fault: 'crash' as Fault,
    dead: false,
    /** The name that another payload has written into the lock that it holds. */
    lockedBy: undefined as string | undefined,
    messages: [] as string[],
    /** Results of the machine's programs, by the beginning of their command line. */
    programs: new Map<
      string,
      {
        code: number
        stdout: string
        stderr?: string
        effect?: (command: readonly string[]) => void
      }
    >(),
    ran: [] as string[],
    /** How long the supervisor waits before it restarts the service, in milliseconds. */
    restartMs: 5000,
    stumbled: 0,
    /** An operator has stopped the service. */
    stopped: false,
    /** RKE2's static pods on this machine. */
    pods: [] as StaticPod[],
    /** Pods that the configuration disables from the next start on. */
    disabled: [] as StaticPod[],
    /** Pods that exit at once with every release. */
    broken: [] as StaticPod[],
    /** The log of such a pod, or of one that rejects a flag, by the number of its start. */
    podExit: ((): string => REJECTED_FLAG) as (start: number) => string,
    /** Pods that run, but fail their probe. */
    unresponsive: [] as StaticPod[],
    /** Images that the configuration sets. */
    pinned: {} as Partial<Record<StaticPod, string>>,
    /** How long the service needs to become ready once its API server is, in milliseconds. */
    readyMs: 0,
    /** With `simple`, the unit is active as soon as its process runs. */
    unitType: 'notify' as 'notify' | 'simple',
    /** Answers gRPC calls; see etcd.ts. */
    grpc: undefined as Host['callGrpc'] | undefined,
    /** Answers requests to the API server; see own-node.ts. */
    https: undefined as Host['getHttps'] | undefined,
    /** Prefix of the images in their manifests. */
    registry: REGISTRY,
    /** Images that containerd has. */
    images: new Set<string>(),
    /** How long a pull takes, in milliseconds. */
    pullMs: 0,
    /** Images that the registry does not have. */
    missing: [] as string[],
    /** How long the service imports archives before it starts its kubelet, in milliseconds. */
    importMs: 0,
    /** The arguments of the standbys that were started. A test runs them itself. */
    standbys: [] as (readonly string[])[],
    /** Called when the service has a new process. */
    onStart: undefined as ((pid: number, about: Program) => void) | undefined,
    /** Called after each wait. */
    onTime: undefined as (() => void) | undefined,
  }

  const podStarts = new Map<string, number>()
  const wall = () => BOOT * 1000 + mono
  const ticks = (): number => Math.floor(mono / 10) + 100
  const disk = new MemoryDisk(wall)
  const processes = new ProcessTable(BOOT, ticks)
  const procs = processes.byPid
  const machine = {
    name: 'node-1',
    disk,
    facts: state,
    processes,
    lockFolders: new Set<string>(),
    step,
  }
  const inodeAt = (path: string) => inodeOn(machine, path)
  const addProcess = (proc: NewProc) => processes.add(proc)

  /** A step that changes something. The configured fault happens here. */
  function step(name: string): void {
    alive()
    state.steps.push(name)
    if (state.steps.length !== state.faultAt) return
    if (state.fault !== 'crash') throw failure(state.fault)
    state.dead = true
    throw new Crash(name)
  }

  function alive(): void {
    if (state.dead) throw new Crash('dead')
  }

  function later(ms: number, run: () => void): void {
    timers.push({ at: mono + ms, run })
  }

  function advance(ms: number): void {
    const end = mono + ms
    for (;;) {
      const next = timers.filter(({ at }) => at <= end).toSorted((a, b) => a.at - b.at)[0]
      if (next === undefined) break
      timers.splice(timers.indexOf(next), 1)
      mono = Math.max(mono, next.at)
      next.run()
    }
    mono = end
  }

  function startService(): void {
    if (service === undefined || service.pid !== undefined || state.stopped) return
    const spec = service
    const inode = inodeAt(spec.binary)
    const about = inode === undefined ? undefined : readProgram(inode.data)
    spec.starts += 1
    log(`starting ${about?.version ?? 'nothing'}`)
    if (
      inode === undefined ||
      about === undefined ||
      about.architecture === 'arm64' ||
      about.behaviour === 'crash'
    ) {
      log('it ended at once')
      later(state.restartMs, startService)
      return
    }
    const unpacked =
      about.carries === undefined ? undefined : `/var/lib/rancher/k3s/data/${about.carries}/bin/k3s`
    const runs =
      unpacked === undefined
        ? inode
        : (inodeAt(unpacked) ?? disk.newInode(program({ ...about, carries: '' })))
    if (unpacked !== undefined) disk.put(unpacked, { inode: runs })
    const pid = addProcess({
      ...spec.place,
      parent: spec.parent ?? 1,
      comm: posix.basename(spec.binary),
      exe: unpacked ?? disk.real(spec.binary),
      inode: runs,
      cmdline: spec.cmdline,
      ...(spec.unit === undefined ? {} : { cgroup: `0::/system.slice/${spec.unit}\n` }),
      environ: spec.environ ?? 'PATH=/usr/bin:/bin\0',
    })
    spec.pid = pid
    state.onStart?.(pid, about)
    if (spec.child !== undefined) {
      addProcess({
        ...spec.place,
        parent: pid,
        comm: 'exe',
        exe: unpacked ?? disk.real(spec.binary),
        inode: runs,
        cmdline: spec.child,
      })
    }
    if (about.behaviour === 'touch') {
      later(500, () => {
        if (!procs.has(pid)) return
        const touched = inodeAt('/var/lib/rancher/k3s/server/db/state.db')
        if (touched !== undefined)
          Object.assign(touched, { data: `# ${about.version}\n`, modifiedAt: wall() })
      })
    }
    if (about.behaviour === 'flaky' || about.behaviour === 'touch')
      later(3000, () => endService(pid))
    if (about.behaviour === 'short-lived') later(SHORT_LIFE_MS, () => endService(pid))
    if (about.behaviour === 'stumbling' && state.stumbled++ < STUMBLES)
      later(500, () => endService(pid))
    if (about.behaviour === 'hang' || about.behaviour === 'orphan') return
    for (const pod of [...state.disabled, 'kube-proxy' as const]) {
      disk.entries.delete(manifestOf(pod))
      procs.delete(podOf(pod).proc?.pid ?? 0)
    }
    later(MANIFESTS_MS, () =>
      writeManifests(
        pid,
        about,
        state.pods.filter((pod) => !isLate(pod)),
      ),
    )
    later(KUBELET_MS + state.importMs, () => becomeReady(pid, about))
    later(RECONCILE_MS, () => reconcile(pid))
    later(KUBELET_MS + state.importMs, () =>
      startKubelet(pid, unpacked !== undefined, about.behaviour),
    )
  }

  function startKubelet(pid: number, within: boolean, behaviour: Program['behaviour']): void {
    if (!procs.has(pid)) return
    kubelet = within
      ? pid
      : addProcess({
          ...service?.place,
          parent: pid,
          comm: 'kubelet',
          exe: '/var/lib/rancher/rke2/bin/kubelet',
          cmdline: 'kubelet\0',
        })
    const own = kubelet
    later(SYNC_MS, () => syncPods(own))
    if (behaviour !== 'flapping') return
    later(6000, () => {
      procs.delete(own)
      startKubelet(pid, within, behaviour)
    })
  }

  const manifestOf = (pod: StaticPod): string => `${RKE2_DATA}/agent/pod-manifests/${pod}.yaml`

  /** Until RKE2 is ready, the old copies of the late pods run and match their old manifests. */
  function becomeReady(pid: number, about: Program): void {
    if (!procs.has(pid) || about.behaviour === 'never ready') return
    const awaited = state.pods.filter((pod) => !isLate(pod) && !state.disabled.includes(pod))
    if (awaited.some((pod) => answering(pod) !== podOf(pod).image))
      return later(500, () => becomeReady(pid, about))
    later(state.readyMs, () => {
      if (procs.has(pid)) ready = pid
      writeManifests(pid, about, state.pods.filter(isLate))
    })
  }

  function imageOf(pod: StaticPod, about: Program): string {
    if (pod === 'cloud-controller-manager')
      return 'rancher/rke2-cloud-provider:v1.33.1-build20250516'
    return imagesOf(about)[pod === 'etcd' ? 'etcd' : 'kube-apiserver']
  }

  function writeManifests(pid: number, about: Program, pods: readonly StaticPod[]): void {
    if (!procs.has(pid)) return
    if (pods.includes('etcd')) disk.makeFolders(`${RKE2_DATA}/server/db/etcd/member/wal`)
    for (const pod of pods.filter((name) => !state.disabled.includes(name))) {
      const image = state.registry + (state.pinned[pod] ?? imageOf(pod, about))
      const { text } = simulatedManifest(pod, image, rejectsFlag(pod, about) ? ['--old-flag'] : [])
      if (inodeAt(manifestOf(pod))?.data !== text)
        disk.put(manifestOf(pod), { inode: disk.newInode(text) })
    }
  }

  /** What a static pod is to run, and the process that runs for it. */
  function podOf(pod: StaticPod) {
    const text = inodeAt(manifestOf(pod))?.data ?? ''
    const uid = /uid: (\w+)/.exec(text)?.[1] ?? ''
    const proc = [...procs.values()].find(({ comm }) => comm === commOfPod(pod))
    return {
      uid,
      image: /image: (\S+)/.exec(text)?.[1] ?? '',
      proc,
      fits: proc?.mountinfo?.includes(uid) === true,
    }
  }

  function reconcile(pid: number): void {
    if (!procs.has(pid)) return
    for (const { proc, fits } of state.pods.map(podOf))
      if (proc !== undefined && !fits) procs.delete(proc.pid)
    later(RECONCILE_MS, () => reconcile(pid))
  }

  /** The kubelet ends the old pod first, then it pulls the image of the new one. */
  function syncPods(own: number, backOffs = new Map<string, BackOff>()): void {
    if (!procs.has(own)) return
    for (const pod of state.pods) {
      const { uid, image, proc, fits } = podOf(pod)
      if (uid === '' || fits) continue
      if (proc !== undefined) procs.delete(proc.pid)
      if (!state.images.has(image)) {
        if (!state.missing.includes(image)) later(state.pullMs, () => state.images.add(image))
      } else if (
        state.broken.includes(pod) ||
        inodeAt(manifestOf(pod))?.data.includes('--old-flag')
      ) {
        crash(podLogFolder(pod, machine.name, uid), backOffs)
      } else addProcess(processOfPod(pod, uid))
    }
    later(1000, () => syncPods(own, backOffs))
  }

  /** Each kubelet restarts a container at once, and then ever later. It keeps one old log. */
  function crash(folder: string, backOffs: Map<string, BackOff>): void {
    const { exits, until } = backOffs.get(folder) ?? { exits: 0, until: 0 }
    if (mono < until) return
    const delay = exits === 0 ? 0 : Math.min(5000 * 2 ** exits, 300_000)
    backOffs.set(folder, { exits: exits + 1, until: mono + delay })
    const start = podStarts.get(folder) ?? 0
    podStarts.set(folder, start + 1)
    disk.put(`${folder}/${start}.log`, { inode: disk.newInode(state.podExit(start)) })
    disk.entries.delete(`${folder}/${start - 1}.log`)
  }

  /** Returns the image of a static pod that answers. */
  function answering(pod: StaticPod): string | undefined {
    const { proc, fits, image } = podOf(pod)
    if (proc === undefined || (ticks() - proc.startTicks) * 10 < POD_MS) return undefined
    if (state.unresponsive.includes(pod)) return undefined
    if (pod === 'kube-apiserver' && state.pods.includes('etcd') && answering('etcd') === undefined)
      return undefined
    return fits ? image : 'of the old manifest'
  }

  function log(text: string): void {
    const path = `/var/log/${service?.unit?.replace('.service', '') ?? 'rke2-agent'}.log`
    const inode = inodeAt(path)
    if (inode === undefined) disk.put(path, { inode: disk.newInode(`${text}\n`) })
    else inode.data += `${text}\n`
  }

  function endService(pid: number): void {
    if (service?.pid !== pid || !procs.has(pid)) return
    procs.delete(pid)
    for (const proc of procs.values()) if (proc.parent === pid) procs.delete(proc.pid)
    delete service.pid
    later(state.restartMs, startService)
  }

  function unitState() {
    // RKE2 exits with an error when it is stopped.
    if (state.stopped) return 'failed'
    if (service?.pid === undefined) return 'activating'
    return state.unitType === 'notify' && ready !== service.pid ? 'activating' : 'active'
  }

  const hosted: HostedService = {
    unit: () => ({ name: service?.unit, type: state.unitType, state: unitState() }),
    restart() {
      step('systemctl restart')
      const pid = service?.pid
      const slow = readProgram(procs.get(pid ?? 0)?.inode?.data ?? '')?.behaviour === 'deaf'
      state.stopped = false
      later(slow ? 20_000 : 0, () => {
        if (pid !== undefined && pid === service?.pid) {
          procs.delete(pid)
          for (const proc of procs.values()) if (proc.parent === pid) procs.delete(proc.pid)
          delete service.pid
        }
        later(200, startService)
      })
    },
    kubeletHealth() {
      const behaviour = readProgram(procs.get(service?.pid ?? 0)?.inode?.data ?? '')?.behaviour
      if (behaviour === 'orphan') return 200 // The old release's kubelet is still running.
      if (kubelet === undefined || !procs.has(kubelet)) return undefined
      return behaviour === 'mute' ? 500 : 200
    },
    answers: (pod) => answering(pod) !== undefined,
    hasImage: (image) => state.images.has(image),
    pull(image, timeoutMs) {
      if (state.missing.includes(image)) return 'NotFound'
      advance(Math.min(state.pullMs, timeoutMs))
      if (state.pullMs > timeoutMs) return 'TimedOut'
      state.images.add(image)
      return 'Pulled'
    },
    intercept(command) {
      alive()
      const text = command.join(' ')
      state.ran.push(text)
      const known = [...state.programs].find(([start]) => text.startsWith(start))?.[1]
      if (known === undefined) return undefined
      known.effect?.(command)
      return { code: known.code, stdout: known.stdout, stderr: known.stderr ?? '' }
    },
  }

  const clock: Clock = {
    wall: () => (alive(), wall()),
    mono: () => (alive(), mono),
    sleep: async (ms, signal) => {
      alive()
      signal?.throwIfAborted()
      advance(ms)
      state.onTime?.()
      await Promise.resolve()
      signal?.throwIfAborted()
      alive()
    },
  }

  const host = memoryHost({ clock, machine, service: hosted }, imageFiles, {
    async lock(_path, owner) {
      alive()
      if (state.lockedBy !== undefined) return { owner: state.lockedBy }
      state.lockedBy = owner
      return {
        release: () => {
          state.lockedBy = undefined
        },
      }
    },
    kill(pid, signal) {
      step(`kill ${signal}`)
      const proc = procs.get(pid)
      if (proc === undefined) return false
      const behaviour =
        proc.inode === undefined ? undefined : readProgram(proc.inode.data)?.behaviour
      if (signal === 'SIGTERM' && behaviour === 'deaf') return true
      if (pid === service?.pid) endService(pid)
      else procs.delete(pid)
      return true
    },
    async startOutside(args) {
      alive()
      state.standbys.push(args)
      disk.put('/var/lib/drover/standby.ready', { inode: disk.newInode('') })
      return 'unit drover-standby-1.service'
    },
    async getHttps(request) {
      alive()
      if (state.https === undefined) throw failure('ECONNREFUSED')
      return await state.https(request)
    },
    async callGrpc(call) {
      alive()
      if (state.grpc === undefined) throw failure('ECONNREFUSED')
      return await state.grpc(call)
    },
    leaveMessage: (text) => void state.messages.push(text),
  })
  guard(host.machine, alive)
  guard(host.image, alive)

  return {
    host,
    state,
    advance,
    procs,
    addProcess,
    /** Creates a file that has existed for a while. */
    file: (path: string, data: string, attributes?: string): Inode =>
      disk.putFile(path, data, attributes),
    symlink: (path: string, link: string) => disk.putSynced(path, { link }),
    folder: (path: string) => disk.makeFolders(path),
    carried: (path: string, data: string) => void imageFiles.set(path, data),
    inodeAt,
    answering,
    names: (folder: string) => disk.list(folder) ?? [],
    get service() {
      return service
    },
    serve(spec: ServiceSpec): void {
      service = { ...spec, starts: 0 }
      startService()
      advance(KUBELET_MS + 10)
    },
    /** `systemctl stop` and `rke2-killall.sh`. */
    stop(): void {
      state.stopped = true
      for (const pid of procs.keys()) if (pid !== 1) procs.delete(pid)
      if (service !== undefined) delete service.pid
    },
    start(): void {
      state.stopped = false
      startService()
      advance(KUBELET_MS + 10_000)
    },
    /** Makes a running process the service, which the supervisor restarts from now on. */
    adopt(spec: ServiceSpec, pid: number, kubeletPid: number): void {
      service = { ...spec, pid, starts: 1 }
      kubelet = kubeletPid
      ready = pid
    },
    /** Only the payload's process was killed; the machine keeps running. */
    revive(): void {
      Object.assign(state, { dead: false, faultAt: undefined, steps: [], lockedBy: undefined })
    },
    powerLoss(renames: 'kept' | 'synced'): void {
      disk.losePower(renames)
      for (const pid of procs.keys()) if (pid !== 1) procs.delete(pid)
      if (service !== undefined) delete service.pid
      timers.length = 0
      kubelet = undefined
      later(1000, startService)
      this.revive()
      advance(KUBELET_MS + 1010)
    },
  }
}

export type Machine = ReturnType<typeof createMachine>
