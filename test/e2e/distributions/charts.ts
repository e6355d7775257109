/** A bootstrap chart that comes with each release, as RKE2's CNIs and CoreDNS do. */
import { execFileSync } from 'node:child_process'
import { stringify } from 'yaml'
import type { Pod } from '../../../src/kube/objects/types.ts'
import type { RealCluster } from './cluster.ts'
import type { RealMachine } from './machine.ts'
import type { RealRelease } from './releases.ts'
import { note } from './until.ts'

export const CHART = 'rke2-example'
export const CHART_JOB = `helm-install-${CHART}`

/** The chart requires the release's Kubernetes version, and writes the release into a ConfigMap. */
function manifestOf(server: RealMachine, { version }: RealRelease, isBroken: boolean): string {
  const kubeVersion = `>= ${version.split('+')[0]}`
  const configMap = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: CHART },
    data: { version },
  }
  server.write(
    `/root/${CHART}/Chart.yaml`,
    stringify({ apiVersion: 'v2', name: CHART, version: '1.0.0', kubeVersion }),
  )
  server.write(
    `/root/${CHART}/templates/release.yaml`,
    isBroken ? '{{ fail "this chart is broken" }}' : stringify(configMap),
  )
  const archive = execFileSync('tar', ['-C', server.path('/root'), '-cz', CHART])
  return stringify({
    apiVersion: 'helm.cattle.io/v1',
    kind: 'HelmChart',
    metadata: { name: CHART, namespace: 'kube-system' },
    spec: { bootstrap: true, chartContent: archive.toString('base64') },
  })
}

/** Installs the chart of the first release. From then on, each server applies that of the release it starts. */
export async function bundleCharts(
  cluster: RealCluster,
  releases: readonly RealRelease[],
  broken?: RealRelease,
): Promise<void> {
  const first = cluster.machine('server-1')
  const charts = releases.map((release) => ({
    ...release,
    text: manifestOf(first, release, release === broken),
  }))
  for (const server of cluster.servers) {
    const manifest = `${server.dataDir}/server/manifests/${CHART}.yaml`
    for (const { version, text } of charts) server.write(`/root/charts/${version}.yaml`, text)
    server.write(
      '/root/stage-chart.sh',
      `set -- $(${server.binary} --version) && cp "/root/charts/$3.yaml" ${manifest}`,
    )
    server.write(
      `/etc/systemd/system/${server.unit}.service.d/chart.conf`,
      '[Service]\nExecStartPre=/bin/sh /root/stage-chart.sh\n',
    )
    await server.on('sh', '/root/stage-chart.sh')
    await server.on('systemctl', 'daemon-reload')
  }
}

export const installedChart = (cluster: RealCluster): Promise<string> =>
  cluster.kubectl(
    'get',
    '--namespace=kube-system',
    `configmap/${CHART}`,
    '--output=jsonpath={.data.version}',
  )

/** Returns a function that logs what has changed about the chart's pods, and returns all so far. */
export function chartPodLog(cluster: RealCluster): () => Promise<readonly string[]> {
  const seen = new Set<string>()
  return async () => {
    const pods = await cluster.list<Pod>(
      'pods',
      '--namespace=kube-system',
      `--selector=job-name=${CHART_JOB}`,
    )
    for (const { metadata, spec, status } of pods) {
      const restarts = status?.containerStatuses?.[0]?.restartCount ?? 0
      const line = `${metadata?.name} on ${spec?.nodeName ?? 'no node'}: ${status?.phase} after ${restarts} restarts`
      if (!seen.has(line)) note(line)
      seen.add(line)
    }
    return [...seen]
  }
}
