/** The files and processes by which the payload sees the RKE2 of a simulated machine. */
import { createHash } from 'node:crypto'
import { basename } from 'node:path/posix'
import type { Clock } from '../../../base/clock.ts'
import {
  FIRST_STATIC_PODS,
  LATE_PODS,
  type StaticPod,
  staticPodManifestPath,
} from '../../../payload/find/static-pods.ts'
import type { Machine } from '../../../sandbox/machines/model.ts'
import { componentImage } from '../../../sandbox/machines/static-pods.ts'
import { createMemoryFiles, EXECUTABLE_MODE, type MemoryFiles } from './memory-files.ts'

export const RKE2_BINARY = '/usr/local/bin/rke2'
const DATA_DIR = '/var/lib/rancher/rke2'
const REGISTRY = 'index.docker.io'
/** Up to `e_machine`, of a 64-bit executable for amd64. */
const ELF_HEADER = `\x7fELF\x02\x01\x01${'\0'.repeat(9)}\x02\0\x3e\0`
const UPTIME_MS = 86_400_000
const MS_PER_TICK = 10
const MAX_COMM = 15
const PIDS_PER_START = 100

/** Like the real binary, it contains its version and the names of its images. */
export const simulatedBinary = (version: string): string =>
  [
    ELF_HEADER,
    `version=${version}`,
    ...FIRST_STATIC_PODS.map((pod) => componentImage(pod, version)),
    '',
  ].join('\0')

export const versionInBinary = (content: string | undefined): string | undefined =>
  content?.match(/version=([\w.+-]+)/)?.[1]

const unitOfMachine = ({ spec }: Machine): string => `rke2-${spec.role}.service`

interface SimulatedProcess {
  readonly pid: number
  readonly parent: number
  readonly command: readonly [string, ...string[]]
  /** Monotonic time. */
  readonly startedAt: number
  readonly unit?: string
  readonly podUID?: string
}

export interface Rke2Files {
  readonly files: MemoryFiles
  /** Brings the files up to date with the machine. */
  readonly refresh: () => void
}

export function createRke2Files(machine: Machine, clock: Clock): Rke2Files {
  const files = createMemoryFiles(clock)
  const bootedAt = clock.mono() - UPTIME_MS
  const bootSeconds = Math.floor((clock.wall() - UPTIME_MS) / 1000)
  const isServer = machine.spec.role === 'server'
  const pods: readonly StaticPod[] = isServer
    ? [...FIRST_STATIC_PODS, ...LATE_PODS]
    : ['kube-proxy']

  function putIfChanged(path: string, text: string, mode?: number): void {
    if (files.text(path) !== text) files.put(path, text, mode)
  }

  function addProcess({ pid, parent, command, startedAt, unit, podUID }: SimulatedProcess): void {
    const folder = `/proc/${pid}`
    const comm = basename(command[0]).slice(0, MAX_COMM)
    const ticks = Math.floor((startedAt - bootedAt) / MS_PER_TICK)
    // proc_pid_stat(5): the parent is field 4, and the start time field 22.
    files.put(`${folder}/stat`, `${pid} (${comm}) S ${parent} ${'0 '.repeat(17)}${ticks} 0 0\n`)
    files.put(`${folder}/status`, `Name:\t${comm}\nUid:\t0\t0\t0\t0\n`)
    files.put(`${folder}/cmdline`, `${command.join('\0')}\0`)
    files.put(`${folder}/environ`, 'HOME=/root\0PATH=/usr/bin\0')
    files.put(`${folder}/cgroup`, unit === undefined ? '0::/\n' : `0::/system.slice/${unit}\n`)
    files.put(`${folder}/mountinfo`, podUID === undefined ? '' : mountOfPod(podUID))
    files.symlink(executableOf(command[0]), `${folder}/exe`)
    files.symlink('pid:[1]', `${folder}/ns/pid`)
    files.symlink('/', `${folder}/root`)
  }

  /** A process keeps its program when the file is replaced, and the kernel marks the link. */
  function executableOf(path: string): string {
    if (path !== RKE2_BINARY || machine.running === machine.onDisk) return path
    const replaced = `${path} (deleted)`
    files.put(replaced, simulatedBinary(machine.running), EXECUTABLE_MODE)
    return replaced
  }

  function addService(): void {
    const starts = machine.timeline.filter(({ what }) => what === 'serviceUp')
    const pid = starts.length * PIDS_PER_START
    const common = { startedAt: starts.at(-1)?.at ?? bootedAt, unit: unitOfMachine(machine) }
    addProcess({ ...common, pid, parent: 1, command: [RKE2_BINARY, machine.spec.role] })
    addProcess({ ...common, pid: pid + 1, parent: pid, command: [`${DATA_DIR}/bin/kubelet`] })
  }

  function addStaticPod(pod: StaticPod, pid: number): void {
    const image = `${REGISTRY}/${componentImage(pod, machine.running)}`
    const podUID = createHash('md5').update(`${pod} ${image}`).digest('hex')
    const manifest = `metadata:\n  uid: ${podUID}\nspec:\n  containers:\n  - image: ${image}\n`
    putIfChanged(staticPodManifestPath(DATA_DIR, pod), manifest)
    if (!machine.unfinishedPods.includes(pod))
      addProcess({ pid, parent: 1, command: [`/bin/${pod}`], startedAt: bootedAt, podUID })
  }

  if (isServer) {
    files.makeDirectory(`${DATA_DIR}/server/db/etcd/member/wal`)
    for (const name of ['server-ca.crt', 'client.crt', 'client.key'])
      files.put(`${DATA_DIR}/server/tls/etcd/${name}`, 'simulated')
  }

  return {
    files,
    refresh() {
      // The stock script replaces the binary without these files.
      putIfChanged(RKE2_BINARY, simulatedBinary(machine.onDisk), EXECUTABLE_MODE)
      files.removeTree('/proc')
      files.put('/proc/stat', `btime ${bootSeconds}\n`)
      addProcess({ pid: 1, parent: 0, command: ['/usr/lib/systemd/systemd'], startedAt: bootedAt })
      if (machine.service === 'up') addService()
      for (const [index, pod] of pods.entries()) addStaticPod(pod, 2 + index)
    },
  }
}

const mountOfPod = (uid: string): string =>
  `2 1 8:1 /var/lib/kubelet/pods/${uid}/etc-hosts /etc/hosts rw - ext4 /dev/sda1 rw\n`
