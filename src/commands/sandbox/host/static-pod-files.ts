/** The manifests, processes and logs by which the payload sees RKE2's static pods. */
import { createHash } from 'node:crypto'
import type { StaticPod } from '../../../payload/find/static-pods.ts'
import type { NewProc } from './process-table.ts'

export const RKE2_DATA = '/var/lib/rancher/rke2'

/** The liveness probes of the pods that RKE2 starts last (RKE2, pkg/podtemplate). */
export const LATE_PROBES: ReadonlyMap<StaticPod, string> = new Map([
  ['kube-controller-manager', 'https://127.0.0.1:10257/healthz'],
  ['kube-scheduler', 'https://127.0.0.1:10259/livez'],
  ['cloud-controller-manager', 'https://127.0.0.1:10258/healthz'],
  ['kube-proxy', 'http://127.0.0.1:10256/livez'],
])

export const commOfPod = (pod: StaticPod): string => pod.slice(0, 15)

function probeOf(pod: StaticPod): string {
  const url = LATE_PROBES.get(pod)
  if (url === undefined) return ''
  const { protocol, port, pathname } = new URL(url)
  const scheme = protocol.slice(0, -1).toUpperCase()
  const fields = ['host: localhost', `path: ${pathname}`, `port: ${port}`, `scheme: ${scheme}`]
  return `    livenessProbe:\n      failureThreshold: 8\n      httpGet:\n${fields.map((field) => `        ${field}\n`).join('')}`
}

/** RKE2 derives the UID from the content. */
export function simulatedManifest(
  pod: StaticPod,
  image: string,
  flags: readonly string[] = [],
): { readonly uid: string; readonly text: string } {
  const command = [pod, ...flags].map((word) => `    - ${word}\n`).join('')
  const spec = `spec:\n  containers:\n  - command:\n${command}    image: ${image}\n${probeOf(pod)}    name: ${pod}\n`
  const uid = createHash('md5').update(spec).digest('hex')
  const text = `apiVersion: v1\nkind: Pod\nmetadata:\n  name: ${pod}\n  namespace: kube-system\n  uid: ${uid}\n${spec}`
  return { uid, text }
}

export function processOfPod(pod: StaticPod, uid: string): NewProc {
  // The kubelet mounts this file into each container.
  const mountinfo = `812 790 8:2 /var/lib/kubelet/pods/${uid}/containers/${pod}/1a2b3c4d /dev/termination-log rw - ext4 /dev/sda2 rw\n`
  return {
    parent: 1,
    comm: commOfPod(pod),
    exe: `/usr/local/bin/${pod}`,
    cmdline: `${pod}\0`,
    mountinfo,
    pidSpace: pod,
    root: pod,
  }
}

export const podLogFolder = (pod: StaticPod, node: string, uid: string): string =>
  `/var/log/pods/kube-system_${pod}-${node}_${uid}/${pod}`

export const podLogLine = (line: string): string =>
  `2025-07-16T10:00:00.123456789Z stderr F ${line}\n`
