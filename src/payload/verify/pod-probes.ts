/** Asks a static pod of RKE2 whether it is healthy. */
import type { Host, HttpsRequest, MachineFiles } from '../machine/host.ts'
import { staticPodManifestPath, type StaticPod } from '../find/static-pods.ts'

/** The pod may be unable to resolve `localhost`. */
const LOOPBACK = ['127.0.0.1', '[::1]']
const ETCD_HEALTH = LOOPBACK.map((address) => `http://${address}:2381/health?serializable=true`)
const READYZ_MS = 5000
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
  return LOOPBACK.map((address) => `${protocol}://${address}:${port}${path}`)
}

async function apiServerResponds(host: Host, dataDir: string): Promise<boolean> {
  for (const address of LOOPBACK) {
    try {
      const { status } = await host.getHttps(readyzRequest(host.machine, dataDir, address))
      return status === 200
    } catch {
      // The API server may listen on the other address only.
    }
  }
  return false
}

/** Reads the files each time, because the service may renew them when it starts. */
function readyzRequest(machine: MachineFiles, dataDir: string, address: string): HttpsRequest {
  const read = (name: string): string => machine.text(`${dataDir}/server/tls/${name}`) ?? ''
  const tls = {
    ca: read('server-ca.crt'),
    cert: read('client-kube-apiserver.crt'),
    key: read('client-kube-apiserver.key'),
    servername: 'localhost',
    // A custom chain may have an old authority with a 1024-bit RSA key. Go accepts it, but
    // OpenSSL would not even load it. This request never leaves the machine.
    ciphers: 'DEFAULT:@SECLEVEL=1',
  }
  return { url: `https://${address}:6443/readyz`, tls, timeoutMs: READYZ_MS }
}
