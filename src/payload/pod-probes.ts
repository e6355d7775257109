/** Asks a static pod of RKE2 whether it is healthy. */
import * as z from 'zod'
import type { Host, MachineFiles } from './host.ts'
import { manifestOf, type StaticPod } from './static-pods.ts'
import { readYamlEntries } from './yaml-file.ts'

const ETCD_HEALTH = [
  'http://127.0.0.1:2381/health?serializable=true',
  'http://[::1]:2381/health?serializable=true',
]
const KUBECTL_MS = 5000

const httpGet = z.object({
  scheme: z.string().optional(),
  port: z.number(),
  path: z.string().startsWith('/'),
})
const probedSpec = z.object({
  containers: z.array(z.object({ livenessProbe: z.object({ httpGet }) })),
})

/** Makes the same request as the pod's own probes. The API server rejects anonymous requests. */
export async function podResponds(host: Host, dataDir: string, pod: StaticPod): Promise<boolean> {
  if (pod === 'kube-apiserver') return await apiServerResponds(host, dataDir)
  const urls = pod === 'etcd' ? ETCD_HEALTH : livenessUrls(host.machine, dataDir, pod)
  for (const url of urls) if ((await host.httpStatus(url)) === 200) return true
  return urls.length === 0
}

/** The paths differ between releases. Returns none for a pod without an HTTP probe. */
function livenessUrls(machine: MachineFiles, dataDir: string, pod: StaticPod): readonly string[] {
  const spec = new Map(readYamlEntries(machine, manifestOf(dataDir, pod))).get('spec')
  const container = probedSpec.safeParse(spec).data?.containers[0]
  if (container === undefined) return []
  const { scheme, port, path } = container.livenessProbe.httpGet
  const protocol = scheme === 'HTTPS' ? 'https' : 'http'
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
