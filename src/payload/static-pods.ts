/**
 * RKE2 runs etcd and the API server as static pods. Their containers survive a restart of the
 * service. The new kubelet replaces them only after it has reported its version, and much later
 * when it has to pull their images.
 */
import type { Distribution } from '../api/version.ts'
import { messageOf } from '../base/errors.ts'
import type { Role } from './find-service.ts'
import type { Host, MachineFiles } from './host.ts'
import type { Process } from './processes.ts'

export const STATIC_PODS = ['etcd', 'kube-apiserver'] as const
export type StaticPod = (typeof STATIC_PODS)[number]

const ETCD_HEALTH = [
  'http://127.0.0.1:2381/health?serializable=true',
  'http://[::1]:2381/health?serializable=true',
]
const KUBECTL_MS = 5000
const POD_LOGS = '/var/log/pods'
const MAX_CAUSE = 300

export const manifestOf = (dataDir: string, pod: string): string =>
  `${dataDir}/agent/pod-manifests/${pod}.yaml`

interface Installation {
  readonly distribution: Distribution
  readonly role: Role
  readonly dataDir: string
}

/** Returns the static pods of this machine: a server may have only etcd, or only the API server. */
export function staticPodsOf(
  machine: MachineFiles,
  { distribution, role, dataDir }: Installation,
): StaticPod[] {
  if (distribution !== 'rke2' || role !== 'server') return []
  return STATIC_PODS.filter((pod) => machine.stat(manifestOf(dataDir, pod)) !== undefined)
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
  processes: readonly Process[],
): Process | undefined {
  const manifest = machine.text(manifestOf(dataDir, pod))
  if (manifest === undefined) return undefined
  // The kubelet mounts files of the pod's folder into each container. RKE2 before v1.24 writes no
  // UID: then any pod counts.
  const folder = `/pods/${uidOf(manifest)}`
  return processes.find(
    ({ comm, pid }) =>
      comm === pod && (machine.text(`/proc/${pid}/mountinfo`) ?? '').includes(folder),
  )
}

/** Returns the image that the pod's manifest names; empty when there is none. */
export const imageOf = (machine: MachineFiles, dataDir: string, pod: StaticPod): string =>
  /image: *"?([^\s"]+)/.exec(machine.text(manifestOf(dataDir, pod)) ?? '')?.[1] ?? ''

const uidOf = (manifest: string): string => /^ {2}uid: "?([0-9a-f]+)/m.exec(manifest)?.[1] ?? ''

/** Makes the same request as the pod's own probes. The API server rejects anonymous requests. */
export async function podResponds(host: Host, dataDir: string, pod: StaticPod): Promise<boolean> {
  if (pod === 'etcd') {
    for (const url of ETCD_HEALTH) if ((await host.httpStatus(url)) === 200) return true
    return false
  }
  const tls = `${dataDir}/server/tls`
  const command = [
    `${dataDir}/bin/kubectl`,
    'get',
    '--raw=/readyz',
    '--server=https://localhost:6443',
    `--certificate-authority=${tls}/server-ca.crt`,
    `--client-certificate=${tls}/client-kube-apiserver.crt`,
    `--client-key=${tls}/client-kube-apiserver.key`,
  ]
  return (await host.runOnMachine(command, KUBECTL_MS)).code === 0
}

/**
 * Returns true when a container of the pod that the manifest describes has been started, even if it
 * has ended since.
 */
export const wasStarted = (machine: MachineFiles, dataDir: string, pod: StaticPod): boolean =>
  lastLogOf(machine, dataDir, pod) !== undefined

/**
 * Returns the last line that the pod's container has logged, or which image was not started. Never
 * throws.
 */
export function failureCauseOf(machine: MachineFiles, dataDir: string, pod: StaticPod): string {
  try {
    if (machine.stat(manifestOf(dataDir, pod)) === undefined)
      return `RKE2 has not written ${manifestOf(dataDir, pod)}`
    const log = lastLogOf(machine, dataDir, pod)
    if (log === undefined)
      return `no container with image ${imageOf(machine, dataDir, pod)} has been started`
    const line = (machine.tail(log, MAX_CAUSE * 4) ?? '').trimEnd().split('\n').at(-1) ?? ''
    return line.replace(/^\S+ (?:stdout|stderr) [FP] /, '').slice(0, MAX_CAUSE)
  } catch (error) {
    return `cannot read the pod's log: ${messageOf(error)}`
  }
}

function lastLogOf(machine: MachineFiles, dataDir: string, pod: StaticPod): string | undefined {
  const uid = uidOf(machine.text(manifestOf(dataDir, pod)) ?? '')
  const folder = machine
    .list(POD_LOGS)
    ?.find((name) => name.startsWith(`kube-system_${pod}-`) && name.endsWith(`_${uid}`))
  const logs = `${POD_LOGS}/${folder}/${pod}`
  // One file for each start of the container: 0.log, 1.log, …
  const last = (machine.list(logs) ?? [])
    .filter((name) => /^\d+\.log$/.test(name))
    .toSorted((a, b) => parseInt(b) - parseInt(a))[0]
  return last === undefined ? undefined : `${logs}/${last}`
}
