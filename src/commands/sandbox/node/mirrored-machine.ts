/** Keeps the files and processes of a machine in memory in line with a machine of the sandbox. */
import type { Clock } from '../../../base/clock.ts'
import { etcdDatabase } from '../../../payload/etcd/etcd-cluster-version.ts'
import { type StaticPod, staticPodManifestPath } from '../../../payload/find/static-pods.ts'
import type { KubeletStaticPod } from '../../../sandbox/machines/mirror-pod.ts'
import type { Machine, ServiceProcess } from '../../../sandbox/machines/model.ts'
import { componentImage } from '../../../sandbox/machines/static-pods.ts'
import { MemoryDisk } from '../host/memory-disk.ts'
import { fileError } from '../host/memory-files.ts'
import { FREE_BYTES, healthyDisk, type MemoryMachine } from '../host/memory-machine.ts'
import { type NewProc, ProcessTable, SYSTEMD_PROCESS } from '../host/process-table.ts'
import { factsInBinary } from '../host/simulated-binary.ts'
import {
  podLogFolder,
  podLogLine,
  processOfPod,
  simulatedManifest,
} from '../host/static-pod-files.ts'
import {
  datastoreOn,
  type InstalledPaths,
  installedPathsOf,
  installService,
  releaseBinary,
} from './installation.ts'

const REGISTRY = 'index.docker.io'
const MS_PER_TICK = 10
/** A machine is first seen some time after its boot, so process times count from the epoch. */
const BOOT_SECONDS = 0

export class MirroredMachine implements MemoryMachine {
  readonly name: string
  readonly paths: InstalledPaths
  readonly disk: MemoryDisk
  readonly processes: ProcessTable
  readonly facts = healthyDisk()
  readonly lockFolders = new Set<string>()
  readonly locks = new Map<string, { readonly owner: string; readonly isAlive: () => boolean }>()
  private readonly machine: Machine
  /** What each part was like when it was last mirrored. Most polls of the payload find no change. */
  private readonly mirrored = new Map<string, unknown>()
  private readonly pids = new Map<string, number>()

  constructor(machine: Machine, clock: Clock) {
    this.machine = machine
    this.name = machine.name
    this.paths = installedPathsOf(machine)
    this.disk = new MemoryDisk(() => clock.wall())
    this.processes = new ProcessTable(BOOT_SECONDS, () => ticksAt(clock.wall()))
    installService(this.disk, machine)
  }

  get installedVersion(): string | undefined {
    return factsInBinary(this.disk.inodeAt(this.paths.binary)?.data)?.version
  }

  readonly step = (name: string): void => {
    const hasHardLinks = this.machine.trouble.payload.refusal !== 'CannotReplace'
    if (name.startsWith('link ') && !hasHardLinks) throw fileError('ENOTSUP')
  }

  refresh(): void {
    const { machine } = this
    // The stock script and operators replace the binary without these files.
    if (this.hasChanged('binary', machine.onDisk) && this.installedVersion !== machine.onDisk)
      this.disk.putFile(this.paths.binary, releaseBinary(machine.onDisk, machine))
    if (this.hasChanged('service', machine.serviceProcess))
      this.mirrorService(machine.serviceProcess)
    const started = machine.service === 'up' ? machine.serviceProcess : undefined
    if (this.hasChanged('kubelet', started)) this.mirrorStart(started)
    if (this.hasChanged('etcd version', machine.etcd.clusterMinor)) this.writeDatastore()
    for (const [pod, container] of machine.staticPods)
      if (this.hasChanged(pod, container)) this.mirrorPod(pod, container)
    this.mirrorTrouble()
  }

  private hasChanged(part: string, state: unknown): boolean {
    if (this.mirrored.has(part) && this.mirrored.get(part) === state) return false
    this.mirrored.set(part, state)
    return true
  }

  private replaceProcess(part: string, process: NewProc | undefined): void {
    this.processes.byPid.delete(this.pids.get(part) ?? 0)
    if (process !== undefined) this.pids.set(part, this.processes.add(process))
  }

  private mirrorService(process: ServiceProcess | undefined): void {
    if (process === undefined) return this.replaceProcess('service', undefined)
    const { disk, machine, paths } = this
    const data = releaseBinary(process.version, machine)
    const archive = factsInBinary(data)?.carries
    const exe = archive === undefined ? paths.binary : `${paths.dataDir}/data/${archive}/bin/k3s`
    const file = disk.inodeAt(exe) ?? disk.putFile(exe, data)
    this.replaceProcess('service', {
      parent: 1,
      comm: machine.spec.distro,
      exe,
      inode: file.data === data ? file : disk.newInode(data),
      cmdline: `${paths.binary} ${machine.spec.role}\0`,
      cgroup: `0::/system.slice/${paths.unit}\n`,
      environ: 'HOME=/root\0PATH=/usr/bin\0',
      startTicks: ticksAt(process.startedAt),
    })
  }

  private mirrorStart(process: ServiceProcess | undefined): void {
    if (process === undefined) return this.replaceProcess('kubelet', undefined)
    const { disk, machine, paths } = this
    this.writeDatastore()
    // K3s runs all its components in its own process.
    if (machine.spec.distro === 'k3s') return
    const parent = this.pids.get('service') ?? 0
    const exe = `${paths.dataDir}/bin/kubelet`
    this.replaceProcess('kubelet', { parent, comm: 'kubelet', exe, cmdline: 'kubelet\0' })
    for (const pod of machine.staticPods.keys()) {
      const path = staticPodManifestPath(paths.dataDir, pod)
      const { text } = simulatedManifest(pod, `${REGISTRY}/${componentImage(pod, process.version)}`)
      if (disk.inodeAt(path)?.data !== text) disk.putFile(path, text)
    }
  }

  private writeDatastore(): void {
    const { disk, machine, paths } = this
    const datastore = datastoreOn(machine)
    if (datastore === 'Etcd')
      disk.putFile(etcdDatabase(paths.dataDir), `clusterVersion3.${machine.etcd.clusterMinor}.0`)
    if (datastore === 'SQLite')
      disk.putFile(`${paths.dataDir}/server/db/state.db`, `written by ${machine.running}`)
  }

  private mirrorPod(
    pod: StaticPod,
    { image, running, startedAt, crashes }: KubeletStaticPod,
  ): void {
    const { uid } = simulatedManifest(pod, `${REGISTRY}/${image}`)
    const exits = crashes?.count ?? 0
    if (!this.hasChanged(`${pod} container`, `${uid} ${running} ${exits}`)) return
    const process = { ...processOfPod(pod, uid), startTicks: ticksAt(Date.parse(startedAt)) }
    this.replaceProcess(pod, running ? process : undefined)
    const log = (start: number, line: string): void =>
      void this.disk.putFile(`${podLogFolder(pod, this.name, uid)}/${start}.log`, podLogLine(line))
    if (running) log(exits, 'Serving securely on 127.0.0.1')
    else if (exits > 0) log(exits - 1, 'Error: unknown flag: --simulated')
  }

  private mirrorTrouble(): void {
    const { facts, machine, paths } = this
    const { refusal } = machine.trouble.payload
    facts.free = refusal === 'NoSpace' || machine.trouble.diskFull ? 0 : FREE_BYTES
    if (!this.hasChanged('refusal', refusal)) return
    const mode = refusal === 'WritableByOthers' ? 0o777 : 0o755
    facts.access.set(paths.binary, { user: 0, group: 0, mode })
    this.replaceProcess('init', refusal === 'NoPrivilege' ? undefined : SYSTEMD_PROCESS)
  }
}

const ticksAt = (wallMs: number): number => Math.floor(wallMs / MS_PER_TICK)
