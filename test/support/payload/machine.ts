/**
 * A machine in memory, on virtual time: files that know how much of them is on the disk, processes,
 * a supervisor that restarts its service, and faults at any step. It tests the payload, so it
 * depends only on the payload's interface.
 */
import { createHash } from 'node:crypto'
import { posix } from 'node:path'
import type { FileStat, Host, MachineFiles, ReadFiles } from '../../../src/payload/machine/host.ts'

export interface Inode {
  readonly id: number
  data: string
  /** The content that remains after a power loss. */
  onDisk: string
  modifiedAt: number
  attributes: string
}

type Entry = { readonly link: string } | { readonly inode: Inode }

export interface Proc {
  readonly pid: number
  readonly parent: number
  readonly comm: string
  readonly exe: string
  /** The file that it runs. Undefined when it is not one of this machine's files. */
  readonly inode?: Inode
  readonly cmdline: string
  readonly cgroup?: string
  readonly mountinfo?: string
  readonly environ?: string
  readonly pidSpace?: string
  readonly root?: string
  /** Real and effective user. Default: root. */
  readonly users?: readonly [number, number]
  readonly startTicks: number
  /**
   * The text of `/proc/PID/stat` as the kernel wrote it. Default: derived from the fields above.
   */
  readonly stat?: string
}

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
export interface Program {
  readonly architecture?: 'amd64' | 'arm64'
  readonly version: string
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
  /** K3s: hash of the program that it unpacks. */
  readonly carries?: string
  /** K3s: the day on which it was built. */
  readonly built?: string
}

export class Crash extends Error {}

const MACHINE_CODES = { amd64: 62, arm64: 183 }
/** A `stumbling` program ends this often shortly after its start, then it keeps running. */
const STUMBLES = 6
/** Small and odd, so that readers meet every kind of boundary. */
const CHUNK = 23
/** Long enough for a new API server to answer, and too short to count as stable. */
const SHORT_LIFE_MS = 9000
const KUBELET_MS = 2000
const ROOTS_OWN = { user: 0, group: 0, mode: 0o755 }
/** The folders of the operating system that the payload writes to. */
const SYSTEM_FOLDERS = [
  '/run',
  '/etc/systemd/system/multi-user.target.wants',
  '/etc/init.d',
  '/etc/runlevels/default',
]
export const BOOT = 1_700_000_000

/** A program file: an ELF header, then the rest as JSON, then what its linker added. */
export function program({ architecture = 'amd64', ...rest }: Program): string {
  const code = MACHINE_CODES[architecture]
  const carried = (rest.carries ?? '') === '' ? '' : `embed/${rest.carries}.tar.zst`
  const images = rest.version.includes('rke2')
    ? Object.values(imagesOf(rest)).map((image) => `${image}\0`)
    : []
  return `\x7fELF\x02\x01\x01${'\0'.repeat(9)}\x02\0${String.fromCharCode(code)}\0${JSON.stringify(rest)}${carried}${images.join('')}`
}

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

/** The liveness probes of the pods that RKE2 starts last (RKE2, pkg/podtemplate). */
const LATE_PROBES = {
  'kube-controller-manager': 'https://127.0.0.1:10257/healthz',
  'kube-scheduler': 'https://127.0.0.1:10259/livez',
  'cloud-controller-manager': 'https://127.0.0.1:10258/healthz',
  'kube-proxy': 'http://127.0.0.1:10256/livez',
}
type LatePod = keyof typeof LATE_PROBES
export type StaticPod = 'etcd' | 'kube-apiserver' | LatePod
const isLate = (pod: StaticPod): pod is LatePod => pod in LATE_PROBES
const commOf = (pod: StaticPod): string => pod.slice(0, 15)

const rejectsFlag = (pod: StaticPod, { behaviour, breaks = 'kube-apiserver' }: Program): boolean =>
  behaviour === 'bad flag' && pod === breaks

function probeOf(pod: StaticPod): string {
  if (!isLate(pod)) return ''
  const { protocol, port, pathname } = new URL(LATE_PROBES[pod])
  const scheme = protocol.slice(0, -1).toUpperCase()
  const fields = ['host: localhost', `path: ${pathname}`, `port: ${port}`, `scheme: ${scheme}`]
  return `    livenessProbe:\n      failureThreshold: 8\n      httpGet:\n${fields.map((field) => `        ${field}\n`).join('')}`
}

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
  .map((line) => `2025-07-16T10:00:00.123456789Z stderr F ${line}\n`)
  .join('')
const RKE2_DATA = '/var/lib/rancher/rke2'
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

function readProgram(data: string): Program | undefined {
  const match = /\{.*?\}/.exec(data)
  return match === null || !data.startsWith('\x7fELF')
    ? undefined
    : (JSON.parse(match[0]) as Program)
}

export const sha256 = (data: string): string =>
  createHash('sha256').update(Buffer.from(data, 'latin1')).digest('hex')

/** The content of an etcd snapshot: the database and its checksum. */
export const snapshotFile = (database = 'keys'.repeat(128)): string =>
  database + Buffer.from(sha256(database), 'hex').toString('latin1')

const failure = (code: string): Error => Object.assign(new Error(`${code}: as asked for`), { code })

export type Fault = 'crash' | 'ENOSPC' | 'EROFS' | 'EIO'

export function createMachine() {
  let mono = 0
  let nextInode = 1
  let nextPid = 1000
  let entries = new Map<string, Entry>()
  let disk = new Map<string, Entry>()
  const folders = new Set<string>(['/'])
  const imageFiles = new Map<string, string>()
  const procs = new Map<number, Proc>()
  const timers: { at: number; run: () => void }[] = []
  let service: (ServiceSpec & { pid?: number; starts: number }) | undefined
  let kubelet: number | undefined
  /** The process that has notified systemd. */
  let ready: number | undefined
  const state = {
    /** The steps so far that changed something. */
    steps: [] as string[],
    faultAt: undefined as number | undefined,
    fault: 'crash' as Fault,
    dead: false,
    free: 1e12,
    /** The size of the root file system. With 0, a threshold in percent keeps nothing free. */
    total: 0,
    /** Other file systems, by their mount points. */
    disks: new Map<string, { free: number; total: number }>(),
    /** Sizes that files report instead of their content's, and that containerd reports of images. */
    sizes: new Map<string, number>(),
    readOnly: [] as string[],
    /** The name that another payload has written into the lock that it holds. */
    lockedBy: undefined as string | undefined,
    /** Owner and mode of files and folders. Default: root's, mode 0755. */
    access: new Map<string, Pick<FileStat, 'user' | 'group' | 'mode'>>(),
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
  const inodeOf = (data: string): Inode => ({
    id: nextInode++,
    data,
    onDisk: data,
    modifiedAt: wall(),
    attributes: 'root 0755',
  })

  function makeFolders(path: string): void {
    for (let folder = path; folder !== '/'; folder = posix.dirname(folder)) folders.add(folder)
  }

  for (const folder of SYSTEM_FOLDERS) makeFolders(folder)

  function real(path: string): string {
    let resolved = '/'
    const waiting = path.split('/').filter((part) => part !== '')
    for (let part = waiting.shift(); part !== undefined; part = waiting.shift()) {
      // `join` is slow, and only dots and the root need it.
      const isPlain = resolved !== '/' && !part.startsWith('.')
      const next = isPlain ? `${resolved}/${part}` : posix.join(resolved, part)
      const entry = entries.get(next)
      if (entry === undefined || !('link' in entry)) resolved = next
      else {
        if (entry.link.startsWith('/')) resolved = '/'
        waiting.unshift(...entry.link.split('/').filter((name) => name !== ''))
      }
    }
    return resolved
  }

  const inodeAt = (path: string): Inode | undefined => {
    const proc = /^\/proc\/(\d+)\/exe$/.exec(path)
    if (proc !== null) return procs.get(Number(proc[1]))?.inode
    const entry = entries.get(real(path))
    return entry !== undefined && 'inode' in entry ? entry.inode : undefined
  }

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

  function procText(path: string): string | undefined {
    const match = /^\/proc\/(\d+)\/(\w+)$/.exec(path)
    if (match === null) return undefined
    const proc = procs.get(Number(match[1]))
    if (proc === undefined) return undefined
    switch (match[2]) {
      case 'stat':
        if (proc.stat !== undefined) return proc.stat
        return `${proc.pid} (${proc.comm}) S ${proc.parent} ${proc.pid} ${proc.pid} 0 -1 4194560 1 0 0 0 10 5 0 0 20 0 12 0 ${proc.startTicks} 1 1 1\n`
      case 'cmdline':
        return proc.cmdline
      case 'cgroup':
        return proc.cgroup ?? '0::/\n'
      case 'mountinfo':
        return proc.mountinfo ?? ''
      case 'environ':
        return proc.environ ?? ''
      case 'status': {
        const [user, effective] = proc.users ?? [0, 0]
        return `Name:\t${proc.comm}\nUid:\t${user}\t${effective}\t${effective}\t${effective}\nGid:\t0\t0\t0\t0\n`
      }
      default:
        return undefined
    }
  }

  function procLink(path: string): string | undefined {
    const match = /^\/proc\/(\d+)\/(exe|ns\/pid)$/.exec(path)
    if (match === null) return undefined
    const proc = procs.get(Number(match[1]))
    if (proc === undefined) return undefined
    if (match[2] === 'ns/pid') return proc.pidSpace ?? 'pid:[4026531836]'
    return proc.inode === undefined || isAt(proc.exe, proc.inode)
      ? proc.exe
      : `${proc.exe} (deleted)`
  }

  const isAt = (path: string, inode: Inode): boolean => inodeAt(path)?.id === inode.id

  const bytes = (data: string): Uint8Array => new Uint8Array(Buffer.from(data, 'latin1'))

  const read = (dataOf: (path: string) => string | undefined) => ({
    text: (path: string) => (alive(), dataOf(path)),
    head: (path: string, count: number) => {
      alive()
      const data = dataOf(path)
      return data === undefined ? undefined : bytes(data.slice(0, count))
    },
    sha256: async (path: string) => {
      alive()
      const data = dataOf(path)
      if (data === undefined) throw failure('ENOENT')
      return sha256(data)
    },
    find: async (path: string, pattern: RegExp) => (alive(), pattern.exec(dataOf(path) ?? '')?.[0]),
  })

  const machineData = (path: string): string | undefined =>
    procText(path) ?? inodeAt(path)?.data ?? (path === '/proc/stat' ? `btime ${BOOT}\n` : undefined)

  function writable(path: string): void {
    if (state.readOnly.some((folder) => path.startsWith(`${folder}/`))) throw failure('EROFS')
  }

  function put(path: string, entry: Entry): void {
    writable(path)
    entries.set(path, entry)
    makeFolders(posix.dirname(path))
  }

  /** A lock creates its folder. These are kept apart, so that `makeDirectory` can still fail. */
  const lockFolders = new Set<string>()

  /** Unlike the machine's own programs, the payload has to create the folder first. */
  function putInExistingFolder(path: string, entry: Entry): void {
    const folder = real(posix.dirname(path))
    if (!folders.has(folder) && !lockFolders.has(folder)) throw failure('ENOENT')
    put(path, entry)
  }

  function copyData(data: string | undefined, path: string): string {
    if (data === undefined) throw failure('ENOENT')
    if (entries.has(path)) throw failure('EEXIST')
    step(`create ${path}`)
    const inode = { ...inodeOf(''), onDisk: '', attributes: 'root 0600' }
    putInExistingFolder(path, { inode })
    inode.data = data.slice(0, data.length / 2)
    step(`half of ${path}`)
    inode.data = data
    step(`copied ${path}`)
    return sha256(data)
  }

  function diskOf(path: string): { device: number; free: number; total: number } {
    alive()
    const disks = [...state.disks]
    const device = disks.findLastIndex(([point]) => `${real(path)}/`.startsWith(`${point}/`))
    const { free, total } = disks[device]?.[1] ?? state
    return { device, free, total }
  }

  const machine: MachineFiles = {
    ...read(machineData),
    list(path) {
      alive()
      if (path === '/proc') return [...[...procs.keys()].map(String), 'stat', 'version'].toSorted()
      const at = real(path)
      if (!folders.has(at)) return undefined
      const names = [...entries.keys(), ...folders]
        .filter((name) => name !== '/' && posix.dirname(name) === at)
        .map((name) => posix.basename(name))
      return [...new Set(names)].toSorted()
    },
    stat(path) {
      alive()
      const access = state.access.get(real(path)) ?? ROOTS_OWN
      const root = /^\/proc\/(\d+)\/root$/.exec(path)
      if (root !== null) {
        const proc = procs.get(Number(root[1]))
        return (
          proc && {
            kind: 'directory',
            size: 0,
            identity: proc.root ?? '8:2',
            modifiedAt: 0,
            ...access,
          }
        )
      }
      const inode = inodeAt(path)
      if (inode !== undefined) {
        return {
          kind: 'file',
          size: state.sizes.get(real(path)) ?? inode.data.length,
          identity: `8:${inode.id}`,
          modifiedAt: inode.modifiedAt,
          ...access,
        }
      }
      return folders.has(real(path))
        ? { kind: 'directory', size: 0, identity: `d:${real(path)}`, modifiedAt: 0, ...access }
        : undefined
    },
    link(path) {
      alive()
      const proc = procLink(path)
      if (proc !== undefined) return proc
      const entry = entries.get(posix.join(real(posix.dirname(path)), posix.basename(path)))
      return entry !== undefined && 'link' in entry ? entry.link : undefined
    },
    real: (path) => (alive(), real(path)),
    tail: (path, count) => machineData(path)?.slice(-count),
    async *chunks(path) {
      const data = machineData(path)
      if (data === undefined) throw failure('ENOENT')
      for (let at = 0; at < data.length; at += CHUNK) yield bytes(data.slice(at, at + CHUNK))
    },
    freeBytes: (path) => diskOf(path).free,
    fileSystem: (path) => ({ device: diskOf(path).device, totalBytes: diskOf(path).total }),
    unwritable: (folder) => (
      alive(),
      state.readOnly.some((root) => `${folder}/`.startsWith(`${root}/`)) ? 'EROFS' : undefined
    ),
    copyIn: async (imagePath, path) => copyData(imageFiles.get(imagePath), path),
    copy: async (from, to) => void copyData(inodeAt(from)?.data, to),
    symlink(target, path) {
      step(`symlink ${path}`)
      if (entries.has(path)) throw failure('EEXIST')
      putInExistingFolder(path, { link: target })
    },
    write(path, text) {
      step(`write ${path}`)
      const existing = inodeAt(path)
      const inode = existing ?? { ...inodeOf(''), onDisk: '', attributes: 'root 0600' }
      putInExistingFolder(path, { inode })
      inode.data = ''
      step(`emptied ${path}`)
      Object.assign(inode, { data: text, onDisk: text })
      step(`written ${path}`)
    },
    async keepAttributes(from, to) {
      step(`attributes ${to}`)
      const [source, target] = [inodeAt(from), inodeAt(to)]
      if (source === undefined || target === undefined) throw failure('ENOENT')
      target.attributes = source.attributes
    },
    setKernelValue(path, value) {
      const inode = inodeAt(path)
      if (inode === undefined) throw new Error(`ENOENT: ${path}`)
      inode.data = value
    },
    setMode(path, mode) {
      step(`mode ${path}`)
      const inode = inodeAt(path)
      if (inode !== undefined) inode.attributes = `root ${mode.toString(8).padStart(4, '0')}`
    },
    sync(path) {
      step(`sync ${path}`)
      const inode = inodeAt(path)
      if (inode !== undefined) inode.onDisk = inode.data
      else syncFolder(path)
    },
    rename(from, to) {
      step(`rename ${to}`)
      const entry = entries.get(from)
      if (entry === undefined) throw failure('ENOENT')
      const there = entries.get(to)
      // POSIX: renaming one name of a file to another name of it does nothing.
      if (
        there !== undefined &&
        'inode' in there &&
        'inode' in entry &&
        there.inode.id === entry.inode.id
      )
        return
      putInExistingFolder(to, entry)
      entries.delete(from)
    },
    hardLink(from, to) {
      step(`link ${to}`)
      const inode = inodeAt(from)
      if (inode === undefined) throw failure('ENOENT')
      if (entries.has(to)) throw failure('EEXIST')
      putInExistingFolder(to, { inode })
    },
    remove(path) {
      alive()
      if (!entries.has(path)) return
      step(`remove ${path}`)
      entries.delete(path)
    },
    makeDirectory(path) {
      alive()
      if (folders.has(real(path))) return
      step(`folder ${path}`)
      makeFolders(real(path))
    },
    removeIfEmpty(folder) {
      if (machine.list(folder)?.length === 0) folders.delete(folder)
    },
  }

  function syncFolder(path: string): void {
    for (const name of [...disk.keys(), ...entries.keys()]) {
      if (posix.dirname(name) !== path) continue
      const entry = entries.get(name)
      if (entry === undefined) disk.delete(name)
      else disk.set(name, entry)
    }
  }

  const image: ReadFiles = {
    ...read((path) => imageFiles.get(path)),
    list: (path) =>
      [...imageFiles.keys()]
        .filter((name) => posix.dirname(name) === path)
        .map((name) => posix.basename(name))
        .toSorted(),
    stat: (path) => {
      const data = imageFiles.get(path)
      return data === undefined
        ? undefined
        : {
            kind: 'file',
            size: state.sizes.get(path) ?? data.length,
            identity: `image:${path}`,
            modifiedAt: 0,
            ...ROOTS_OWN,
          }
    },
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

  const ticks = (): number => Math.floor(mono / 10) + 100

  function addProcess(
    proc: Omit<Proc, 'pid' | 'startTicks'> & { pid?: number; startTicks?: number },
  ): number {
    const pid = proc.pid ?? nextPid++
    procs.set(pid, { startTicks: ticks(), ...proc, pid })
    return pid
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
        : (inodeAt(unpacked) ?? inodeOf(program({ ...about, carries: '' })))
    if (unpacked !== undefined) put(unpacked, { inode: runs })
    const pid = addProcess({
      ...spec.place,
      parent: spec.parent ?? 1,
      comm: posix.basename(spec.binary),
      exe: unpacked ?? real(spec.binary),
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
        exe: unpacked ?? real(spec.binary),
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
      entries.delete(manifestOf(pod))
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
    if (pods.includes('etcd')) makeFolders(`${RKE2_DATA}/server/db/etcd/member/wal`)
    for (const pod of pods.filter((name) => !state.disabled.includes(name))) {
      const flag = rejectsFlag(pod, about) ? '    - --old-flag\n' : ''
      const spec = `spec:\n  containers:\n  - command:\n    - ${pod}\n${flag}    image: ${state.registry}${state.pinned[pod] ?? imageOf(pod, about)}\n${probeOf(pod)}    name: ${pod}\n`
      const uid = createHash('md5').update(spec).digest('hex')
      const text = `apiVersion: v1\nkind: Pod\nmetadata:\n  name: ${pod}\n  namespace: kube-system\n  uid: ${uid}\n${spec}`
      if (inodeAt(manifestOf(pod))?.data !== text) put(manifestOf(pod), { inode: inodeOf(text) })
    }
  }

  /** What a static pod is to run, and the process that runs for it. */
  function podOf(pod: StaticPod) {
    const text = inodeAt(manifestOf(pod))?.data ?? ''
    const uid = /uid: (\w+)/.exec(text)?.[1] ?? ''
    const proc = [...procs.values()].find(({ comm }) => comm === commOf(pod))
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
        crash(`/var/log/pods/kube-system_${pod}-node-1_${uid}/${pod}`, backOffs)
      } else {
        // The kubelet mounts this file into each container.
        const mountinfo = `812 790 8:2 /var/lib/kubelet/pods/${uid}/containers/${pod}/1a2b3c4d /dev/termination-log rw - ext4 /dev/sda2 rw\n`
        addProcess({
          parent: 1,
          comm: commOf(pod),
          exe: `/usr/local/bin/${pod}`,
          cmdline: `${pod}\0`,
          mountinfo,
          pidSpace: pod,
          root: pod,
        })
      }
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
    put(`${folder}/${start}.log`, { inode: inodeOf(state.podExit(start)) })
    entries.delete(`${folder}/${start - 1}.log`)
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

  /** `crictl`, with the words of its real messages. */
  function crictl(
    command: readonly string[],
    timeoutMs: number,
  ): { code: number; stdout: string; stderr: string } {
    const image = command.at(-1) ?? ''
    const failed = (stderr: string) => ({ code: 1, stdout: '', stderr })
    if (command.includes('inspecti'))
      return state.images.has(image)
        ? { code: 0, stdout: `{"status":{"size":"${state.sizes.get(image) ?? 0}"}}`, stderr: '' }
        : failed('no such image')
    if (state.missing.includes(image)) {
      const name = image.replace('index.', '')
      return failed(
        `FATA[0000] pulling image: rpc error: code = NotFound desc = failed to pull and unpack image "${name}": failed to resolve reference "${name}": ${name}: not found\n`,
      )
    }
    advance(Math.min(state.pullMs, timeoutMs))
    if (state.pullMs > timeoutMs) return { code: 124, stdout: '', stderr: '' }
    state.images.add(image)
    return { code: 0, stdout: `Image is up to date for ${image}\n`, stderr: '' }
  }

  /** `etcd-snapshot save` and `delete` on a healthy server. */
  function etcdSnapshot([, , action, ...args]: readonly string[]) {
    const folder = args.map((arg) => /^--(?:etcd-snapshot-)?dir=(.*)/.exec(arg)?.[1]).find(Boolean)
    if (action === 'delete') for (const name of args) entries.delete(`${folder}/${name}`)
    if (action !== 'save' || folder === undefined) return { code: 0, stdout: '', stderr: '' }
    const name = `${args[1]}-node-1-${Math.floor(wall() / 1000)}`
    put(`${real(folder)}/${name}`, { inode: inodeOf(snapshotFile()) })
    return { code: 0, stdout: '', stderr: `level=info msg="Snapshot ${name} saved."` }
  }

  function log(text: string): void {
    const path = `/var/log/${service?.unit?.replace('.service', '') ?? 'rke2-agent'}.log`
    const inode = inodeAt(path)
    if (inode === undefined) put(path, { inode: inodeOf(`${text}\n`) })
    else inode.data += `${text}\n`
  }

  function endService(pid: number): void {
    if (service?.pid !== pid || !procs.has(pid)) return
    procs.delete(pid)
    for (const proc of procs.values()) if (proc.parent === pid) procs.delete(proc.pid)
    delete service.pid
    later(state.restartMs, startService)
  }

  const host: Host = {
    clock: {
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
    },
    machine,
    image,
    async lock(path, owner) {
      alive()
      lockFolders.add(real(posix.dirname(path)))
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
    async runOnMachine(command, timeoutMs) {
      alive()
      const text = command.join(' ')
      state.ran.push(text)
      const known = [...state.programs].find(([start]) => text.startsWith(start))?.[1]
      if (known !== undefined) {
        known.effect?.(command)
        return { code: known.code, stdout: known.stdout, stderr: known.stderr ?? '' }
      }
      if (command[1] === 'etcd-snapshot') return etcdSnapshot(command)
      if (/^(\S+)\/bin\/crictl --config \1\/agent\/etc\/crictl\.yaml /.test(text))
        return crictl(command, timeoutMs)
      if (text.startsWith(`${RKE2_DATA}/bin/kubectl get --raw=/readyz `)) {
        return answering('kube-apiserver') === undefined
          ? {
              code: 1,
              stdout: '',
              stderr: 'The connection to the server localhost:6443 was refused',
            }
          : { code: 0, stdout: 'ok', stderr: '' }
      }
      if (
        text.startsWith('systemctl restart') &&
        service?.unit !== undefined &&
        text.endsWith(service.unit)
      ) {
        step('systemctl restart')
        const { pid } = service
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
        return { code: 0, stdout: '', stderr: '' }
      }
      if (text === `systemctl show --property=LoadState --value ${service?.unit}`)
        return { code: 0, stdout: 'loaded\n', stderr: '' }
      if (text.startsWith('systemctl show --property=ActiveState,')) {
        // RKE2 exits with an error when it is stopped.
        const active = state.stopped
          ? 'failed'
          : service?.pid === undefined || (state.unitType === 'notify' && ready !== service.pid)
            ? 'activating'
            : 'active'
        const stdout = `Type=${state.unitType}\nRestart=always\nRestartUSec=5s\nActiveState=${active}\nJob=\nStartLimitIntervalUSec=10s\nStartLimitBurst=5\n`
        return { code: 0, stdout, stderr: '' }
      }
      if (text.startsWith('systemctl reset-failed')) return { code: 0, stdout: '', stderr: '' }
      return { code: undefined, stdout: '', stderr: 'not found' }
    },
    async startOutside(args) {
      alive()
      state.standbys.push(args)
      put('/var/lib/drover/standby.ready', { inode: inodeOf('') })
      return 'unit drover-standby-1.service'
    },
    async runBinary(where, path, name, args) {
      alive()
      const data = where === 'image' ? imageFiles.get(path) : machineData(path)
      const about = data === undefined ? undefined : readProgram(data)
      if (about === undefined) return { code: undefined, stdout: '', stderr: 'cannot be run' }
      if (name === 'kubectl' && args[0] === 'version') {
        const stdout = `clientVersion:\n  buildDate: "${about.built ?? '2025-07-16'}T10:00:00Z"\n`
        return { code: 0, stdout, stderr: '' }
      }
      return {
        code: 0,
        stdout: `${name} version ${about.version} (0123abc)\ngo version go1.24.6\n`,
        stderr: '',
      }
    },
    httpStatus: async (url) => {
      if (/:1025[6-9]\//.test(url)) {
        const pod = state.pods.filter(isLate).find((name) => LATE_PROBES[name] === url)
        return pod !== undefined && answering(pod) !== undefined ? 200 : undefined
      }
      if (url.includes(':2381/')) {
        return url === 'http://127.0.0.1:2381/health?serializable=true' &&
          answering('etcd') !== undefined
          ? 200
          : undefined
      }
      const behaviour = readProgram(procs.get(service?.pid ?? 0)?.inode?.data ?? '')?.behaviour
      if (behaviour === 'orphan') return 200 // The old release's kubelet is still running.
      if (kubelet === undefined || !procs.has(kubelet)) return undefined
      return behaviour === 'mute' ? 500 : 200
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
    accepts: async () => false,
    leaveMessage: (text) => void state.messages.push(text),
  }

  return {
    host,
    state,
    advance,
    procs,
    addProcess,
    /** Creates a file that has existed for a while. */
    file(path: string, data: string, attributes = 'root 0755'): Inode {
      const inode = { ...inodeOf(data), attributes }
      entries.set(path, { inode })
      disk.set(path, { inode })
      makeFolders(posix.dirname(path))
      return inode
    },
    symlink: (path: string, link: string) => {
      entries.set(path, { link })
      disk.set(path, { link })
      makeFolders(posix.dirname(path))
    },
    folder: makeFolders,
    carried: (path: string, data: string) => void imageFiles.set(path, data),
    inodeAt,
    answering,
    names: (folder: string) => machine.list(folder) ?? [],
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
    /**
     * The machine loses power. It is unknown which renames have reached the disk: all, or only
     * those that were synced.
     */
    powerLoss(renames: 'kept' | 'synced'): void {
      if (renames === 'synced') entries = new Map(disk)
      else disk = new Map(entries)
      for (const entry of entries.values())
        if ('inode' in entry) entry.inode.data = entry.inode.onDisk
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
