/** One server for many clusters, each under its own path, as behind Rancher's proxy. */
import { writeFileSync } from 'node:fs'
import { stringify } from 'yaml'
import { serve } from '../kube/servers.ts'
import { inCluster, respond, type Served } from './kit.ts'

/** Writes a kubeconfig with a context for each cluster. `clusters` may be changed later. */
export async function serveClusters(
  clusters: Record<string, Served>,
  kubeconfigPath: string,
  { latencyMs = 0 } = {},
) {
  const names = Object.keys(clusters)
  let requests = 0
  const server = await serve((request, response) => {
    requests += 1
    const { pathname, searchParams } = new URL(request.url ?? '', 'https://unused')
    const [, index, path = ''] = /^\/k8s\/clusters\/c-(\d+)(.*)$/.exec(pathname) ?? []
    const plans = clusters[names[Number(index)] ?? ''] ?? 'down'
    if (plans === 'hangs') return
    if (plans === 'down') return void response.writeHead(503).end('cluster agent disconnected')
    response.setHeader('content-type', 'application/json')
    if (searchParams.has('watch')) return response.flushHeaders()
    setTimeout(
      () => response.end(JSON.stringify(respond(inCluster(`c-${index}`, plans), path, Date.now()))),
      latencyMs,
    )
  })
  const config = {
    clusters: names.map((_, index) => ({
      name: `c-${index}`,
      cluster: {
        server: `${server.url}/k8s/clusters/c-${index}`,
        'certificate-authority-data': Buffer.from(server.ca ?? '').toString('base64'),
      },
    })),
    users: names.map((_, index) => ({ name: `u-${index}`, user: { token: `token-${index}` } })),
    contexts: names.map((name, index) => ({
      name,
      context: { cluster: `c-${index}`, user: `u-${index}` },
    })),
  }
  writeFileSync(kubeconfigPath, stringify(config))
  return { requests: () => requests, close: () => server.close() }
}
