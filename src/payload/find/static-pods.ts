/**
 * RKE2 runs the control plane and kube-proxy as static pods. Their containers survive a restart of
 * the service. The new kubelet replaces them only after it has reported its version, and much later
 * when it has to pull their images.
 */
import type { Distribution } from '../../api/releases/version.ts'
import { messageOf } from '../../base/errors.ts'
import { quoteLogLine, severityOf } from '../../base/log-excerpt.ts'
import { joinMultilineValues } from '../../base/log-line.ts'
import type { MachineFiles } from '../machine/host.ts'
import type { MachineProcess } from '../machine/processes.ts'
import type { ServiceRole } from './find-service.ts'

/** The pods that RKE2 starts first. Stored journals and fingerprints depend on this exact list. */
export const FIRST_STATIC_PODS = ['etcd', 'kube-apiserver'] as const
/**
 * RKE2 writes their manifests once the API server is ready, which it notices up to a minute late
 * (RKE2, pkg/executor/staticpod/staticpod.go).
 */
export const LATE_PODS = [
  'kube-controller-manager',
  'kube-scheduler',
  'cloud-controller-manager',
  'kube-proxy',
] as const
type EarlyPod = (typeof FIRST_STATIC_PODS)[number]
export type StaticPod = EarlyPod | (typeof LATE_PODS)[number]

const POD_LOGS = '/var/log/pods'
const MAX_CAUSE = 300
/** The usage text that follows a rejected flag can have 100 kB. */
export const POD_LOG_BYTES = 256 * 1024
/** The kernel truncates process names. */
const MAX_COMM = 15

export const staticPodManifestPath = (dataDir: string, pod: string): string =>
  `${dataDir}/agent/pod-manifests/${pod}.yaml`

export const hasManifest = (machine: MachineFiles, dataDir: string, pod: StaticPod): boolean =>
  machine.stat(staticPodManifestPath(dataDir, pod)) !== undefined

interface Installation {
  readonly distribution: Distribution
  readonly role: ServiceRole
  readonly dataDir: string
}

/** Returns those of `STATIC_PODS` that this machine has: a server may have only one of them. */
export function staticPodsOf(
  machine: MachineFiles,
  { distribution, role, dataDir }: Installation,
): EarlyPod[] {
  if (distribution !== 'rke2' || role !== 'server') return []
  return FIRST_STATIC_PODS.filter((pod) => hasManifest(machine, dataDir, pod))
}

/**
 * Returns the process of the pod that the manifest describes; undefined while only the one of an
 * older manifest runs. RKE2 derives the pod's UID from the manifest's content, so a pod that the
 * new release did not change keeps its UID and its process.
 */
export function staticPodProcess(
  machine: MachineFiles,
  dataDir: string,
  pod: StaticPod,
  processes: readonly MachineProcess[],
): MachineProcess | undefined {
  const manifest = machine.text(staticPodManifestPath(dataDir, pod))
  if (manifest === undefined) return undefined
  // The kubelet mounts files of the pod's folder into each container. RKE2 before v1.24 writes no
  // UID: then any pod counts.
  const folder = `/pods/${uidOf(manifest)}`
  return processes.find(
    ({ comm, pid }) =>
      comm === pod.slice(0, MAX_COMM) &&
      (machine.text(`/proc/${pid}/mountinfo`) ?? '').includes(folder),
  )
}

/** Returns the image that the pod's manifest names; empty when there is none. */
export const staticPodImage = (machine: MachineFiles, dataDir: string, pod: StaticPod): string =>
  /image: *"?([^\s"]+)/.exec(machine.text(staticPodManifestPath(dataDir, pod)) ?? '')?.[1] ?? ''

/**
 * Returns true when the manifest names another tag of the API server's image. Either RKE2 has not
 * rewritten it yet, or the configuration selects that image. The file's age does not tell, because
 * RKE2 leaves an unchanged manifest alone.
 */
export function lagsBehindApiServer(
  machine: MachineFiles,
  dataDir: string,
  pod: StaticPod,
): boolean {
  const own = staticPodImage(machine, dataDir, pod)
  const apiServer = staticPodImage(machine, dataDir, 'kube-apiserver')
  return own !== apiServer && withoutTag(own) === withoutTag(apiServer)
}

const withoutTag = (image: string): string => image.replace(/:[^:/]+$/, '')

const uidOf = (manifest: string): string => /^ {2}uid: "?([0-9a-f]+)/m.exec(manifest)?.[1] ?? ''

/**
 * Returns true when a container of the pod that the manifest describes has been started, even if it
 * has ended since.
 */
export const wasStarted = (machine: MachineFiles, dataDir: string, pod: StaticPod): boolean =>
  podLogsOf(machine, dataDir, pod).length > 0

/**
 * Returns the error that the pod's container has logged, or which image was not started. Never
 * throws.
 */
export function failureCauseOf(machine: MachineFiles, dataDir: string, pod: StaticPod): string {
  try {
    if (!hasManifest(machine, dataDir, pod))
      return `RKE2 has not written ${staticPodManifestPath(dataDir, pod)}`
    const log = podLogsOf(machine, dataDir, pod).at(-1)
    if (log === undefined)
      return `no container with image ${staticPodImage(machine, dataDir, pod)} has been started`
    return quoteLogLine(errorLineOf(machine.tail(log, POD_LOG_BYTES) ?? ''), MAX_CAUSE)
  } catch (error) {
    return `cannot read the pod's log: ${messageOf(error)}`
  }
}

/** Removes what the container runtime puts before each line of a pod's log. */
export const withoutRuntimePrefix = (line: string): string =>
  line.replace(/^\S+ (?:stdout|stderr) [FP] /, '')

/** The last line is the last choice, because usage text or a stack trace may follow the error. */
function errorLineOf(log: string): string {
  const own = log.split('\n').map(withoutRuntimePrefix).join('\n')
  const lines = joinMultilineValues(own)
    .split('\n')
    .filter((line) => line.trim() !== '')
  return (
    lines.findLast((line) => severityOf(line) === 'fatal') ??
    lines.findLast((line) => severityOf(line) === 'error') ??
    lines.at(-1) ??
    'its log is empty'
  )
}

const logFoldersOf = (machine: MachineFiles, pod: StaticPod): readonly string[] =>
  (machine.list(POD_LOGS) ?? []).filter((name) => name.startsWith(`kube-system_${pod}-`))

/** Returns true when the kubelet has logs of this or an earlier manifest in the usual place. */
export const hasPodLogs = (machine: MachineFiles, pod: StaticPod): boolean =>
  logFoldersOf(machine, pod).length > 0

/** Of the pod that the manifest describes; undefined until the kubelet has created that pod. */
export function logFolderOf(
  machine: MachineFiles,
  dataDir: string,
  pod: StaticPod,
): string | undefined {
  const uid = uidOf(machine.text(staticPodManifestPath(dataDir, pod)) ?? '')
  const folder = logFoldersOf(machine, pod).find((name) => name.endsWith(`_${uid}`))
  return folder && `${POD_LOGS}/${folder}/${pod}`
}

/** One file for each start of the container that the kubelet has kept, the oldest first. */
export function podLogsOf(machine: MachineFiles, dataDir: string, pod: StaticPod): string[] {
  const folder = logFolderOf(machine, dataDir, pod)
  if (folder === undefined) return []
  return (machine.list(folder) ?? [])
    .filter((name) => /^\d+\.log$/.test(name))
    .toSorted((a, b) => parseInt(a) - parseInt(b))
    .map((name) => `${folder}/${name}`)
}
