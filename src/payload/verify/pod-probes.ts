/** Asks a static pod of RKE2 whether it is healthy. */
import type { Host, MachineFiles } from '../machine/host.ts'
import { staticPodManifestPath, type StaticPod } from '../find/static-pods.ts'

const ETCD_HEALTH = [
  'http://127.0.0.1:2381/health?serializable=true',
  'http://[::1]:2381/health?serializable=true',
]
const KUBECTL_MS = 5000
/** The key and the lines that are indented further. Parsing YAML at each poll would cost more. */
const LIVENESS_PROBE = /^( +)livenessProbe:\n(?:\1 .*\n)+/m

/** Makes the same request as the pod's own probes. The API server rejects anonymous requests. */
export async function podResponds(host: Host, dataDir: string, pod: StaticPod): Promise<boolean> {
  if (pod === 'kube-apiserver') return await apiServerResponds(host, dataDir)
  const urls = pod === 'etcd' ? ETCD_HEALTH : livenessUrls(host.machine, dataDir, pod)
  for (const url of urls) if ((await host.httpStatus(url)) === 200) return true
  return urls.length === 0
}

/** The paths differ between releases. Returns none for a pod without an HTTP probe. */
function livenessUrls(machine: MachineFiles, dataDir: string, pod: StaticPod): readonly string[] {
  const probe =
    LIVENESS_PROBE.exec(machine.text(staticPodManifestPath(dataDir, pod)) ?? '')?.[0] ?? ''
  const port = / port: (\d+)/.exec(probe)?.[1]
  const path = / path: (\/\S*)/.exec(probe)?.[1]
  if (port === undefined || path === undefined) return []
  const protocol = probe.includes('scheme: HTTPS') ? 'https' : 'http'
  return ['127.0.0.1', '[::1]'].map((address) => `${protocol}://${address}:${port}${path}`)
}

async function apiServerResponds(host: Host, dataDir: string): Promise<boolean> {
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
