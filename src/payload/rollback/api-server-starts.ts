/**
 * Looks for evidence that the API server of a new release has never served, and so has stored
 * nothing. It logs `SERVING` before it runs the hooks that make its first writes (Kubernetes,
 * `NonBlockingRunWithContext` in apiserver/pkg/server/genericapiserver.go). A probe cannot tell,
 * because an API server may write without ever becoming ready.
 */
import { minorName, parseVersion } from '../../api/releases/version.ts'
import {
  hasManifest,
  hasPodLogs,
  logFolderOf,
  staticPodImage,
  staticPodManifestPath,
  staticPodProcess,
} from '../find/static-pods.ts'
import { type Journal, STATE_FOLDER } from '../journal/journal.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import { listProcesses } from '../machine/processes.ts'
import { isOversized } from '../machine/text-limit.ts'
import { REJECTED_OPTION } from '../verify/exit-error.ts'
import { oneWayReasons } from './one-way.ts'

const POD = 'kube-apiserver'
const SERVING = 'Serving securely on'
/** The last words of a Kubernetes component, after the prefix of the container runtime. */
const EXITED = /^\S+ std(?:err|out) F (?:Error: |panic: |F\d{4} |.*"command failed")/m
/** Names the upgrade by its start, for the process that takes over if this one is killed. */
const SERVED_FILE = `${STATE_FOLDER}/api-server.served`
const JOURNALCTL_MS = 30_000

type Start = 'MayHaveServed' | 'RejectedOption' | 'Exited' | 'Starting'

export interface ApiServerWatch {
  /** Call this often, because the kubelet keeps only a pod's last two logs. Never throws. */
  readonly observe: () => void
  readonly neverServed: () => Promise<boolean>
}

export function watchApiServer(host: Host, journal: Journal): ApiServerWatch {
  return journal.distribution === 'rke2'
    ? watchStaticPod(host, journal)
    : { observe: () => {}, neverServed: () => k3sRejectedOption(host, journal) }
}

function watchStaticPod(host: Host, journal: Journal): ApiServerWatch {
  const { machine } = host
  const { dataDir } = journal
  /** By the path of the log. */
  const starts = new Map<string, Start>()
  return {
    observe() {
      try {
        recordStarts(machine, journal, starts)
      } catch {
        // A start that was missed counts against the rollback.
      }
    },
    async neverServed() {
      if (machine.text(SERVED_FILE) === journal.startedAt) return false
      recordStarts(machine, journal, starts)
      if (starts.size === 0) return neverStarted(host, journal)
      return noneServed(starts, logFolderOf(machine, dataDir, POD))
    },
  }
}

/** Reads the logs that can still change the answer. Every state but `Starting` is final. */
function recordStarts(machine: MachineFiles, journal: Journal, starts: Map<string, Start>): void {
  if ([...starts.values()].includes('MayHaveServed')) return
  if (!hasNewApiServer(machine, journal)) return
  const folder = logFolderOf(machine, journal.dataDir, POD)
  if (folder === undefined) return
  const logs = (machine.list(folder) ?? []).map((name) => `${folder}/${name}`)
  const undecided = logs.filter((path) => (starts.get(path) ?? 'Starting') === 'Starting')
  for (const path of undecided) {
    const start = startIn(machine, path)
    if (start === undefined) continue
    starts.set(path, start)
    if (start === 'MayHaveServed') machine.write(SERVED_FILE, journal.startedAt)
  }
}

/** Decides without any log of the new API server. */
function neverStarted(host: Host, journal: Journal): boolean {
  const { machine } = host
  const { dataDir } = journal
  if (!hasManifest(machine, dataDir, POD)) return journal.staticPods?.includes(POD) === false
  if (!hasNewApiServer(machine, journal)) return true
  // No container was started, unless the kubelet keeps its logs elsewhere.
  const process = staticPodProcess(machine, dataDir, POD, listProcesses(host))
  return process === undefined && hasPodLogs(machine, POD)
}

/** The manifest exists, and its image is not known to be of the old minor version. */
function hasNewApiServer(machine: MachineFiles, { dataDir, from }: Journal): boolean {
  const old = parseVersion(from.version)
  const image = staticPodImage(machine, dataDir, POD)
  const isOld = old !== undefined && image.includes(`:${minorName(old)}.`)
  return hasManifest(machine, dataDir, POD) && !isOld
}

/** Undefined if the log is gone. */
function startIn(machine: MachineFiles, path: string): Start | undefined {
  const isWhole = /\/\d+\.log$/.test(path) && !isOversized(machine, path)
  if (!isWhole) return 'MayHaveServed'
  const log = machine.text(path)
  if (log === undefined) return undefined
  if (log.includes(SERVING)) return 'MayHaveServed'
  if (!EXITED.test(log)) return 'Starting'
  return new RegExp(REJECTED_OPTION).test(log) ? 'RejectedOption' : 'Exited'
}

/** @param folder the logs of the current manifest's pod: 0.log for its first start, and so on */
function noneServed(starts: ReadonlyMap<string, Start>, folder: string | undefined): boolean {
  const all = [...starts.values()]
  const isOnePod = [...starts.keys()].every((path) => path.startsWith(`${folder}/`))
  if (!isOnePod || all.includes('MayHaveServed')) return false
  if (all.includes('RejectedOption')) return true
  const inOrder = all.map((_, count) => starts.get(`${folder}/${count}.log`))
  const last = inOrder.pop()
  // Without one exit in these logs, the program may write its log elsewhere.
  return last !== undefined && all.includes('Exited') && inOrder.every((one) => one === 'Exited')
}

/**
 * Call this once the old binary is back. An API server that only lacked etcd would otherwise serve
 * as soon as the old etcd returns. RKE2 writes the manifest again.
 */
export function stopNewApiServer(host: Host, journal: Journal): void {
  const { machine } = host
  const reasons = oneWayReasons({ from: journal.from.version, to: journal.to.version })
  const isNewMinor = reasons.some(({ kind }) => kind === 'KubernetesMinor')
  if (!isNewMinor || !hasNewApiServer(machine, journal)) return
  const process = staticPodProcess(machine, journal.dataDir, POD, listProcesses(host))
  machine.remove(staticPodManifestPath(journal.dataDir, POD))
  if (process !== undefined) host.kill(process.pid, 'SIGKILL')
}

/**
 * K3s runs the API server in its own process, and exits with it. The unit's log must be whole: it
 * reaches back to before the restart, in this boot, and journald has dropped nothing.
 */
async function k3sRejectedOption(host: Host, { unit, restartAt }: Journal): Promise<boolean> {
  if (unit === undefined || restartAt === undefined) return false
  const time = `@${Math.floor(Date.parse(restartAt) / 1000)}`
  const journalctl = ['journalctl', '--no-pager', '--quiet', '--boot', '-o', 'cat']
  const earlier = await host.runOnMachine(
    ['sh', '-c', '"$@" | head -n 5', 'sh', ...journalctl, `--until=${time}`],
    JOURNALCTL_MS,
  )
  if (earlier.code !== 0 || earlier.stdout.trim() === '') return false
  const rejection = `apiserver exited: (${REJECTED_OPTION})`
  const pattern = `${rejection}|${SERVING}|Suppressed [0-9]+ messages`
  const { code, stdout } = await host.runOnMachine(
    ['sh', '-c', '"$@" | grep -aoE "$0"', pattern, ...journalctl, `--since=${time}`, '-u', unit],
    JOURNALCTL_MS,
  )
  const found = stdout.trim().split('\n')
  return code === 0 && found.every((line) => new RegExp(rejection).test(line))
}
