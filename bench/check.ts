/** Measures `drover check` as its own process, on a large cluster with realistic objects. */
import { gzipSync } from 'node:zlib'
import type { JsonObject } from '../src/base/json.ts'
import type { CheckResult } from '../src/commands/check/result.ts'
import { commandsOn } from './command.ts'
import type { Figure } from './figure.ts'
import type { Shipped } from './shipped.ts'

const NODES = 1_000
const PODS = 30_000
const APPS = 600
/** The first pods have one each. */
const LOCAL_VOLUMES = 3_000
const HELM_RELEASES = 200
const NAMESPACES = 20
const TIME = '2026-01-01T00:00:00Z'

const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index))

const namespaceOf = (app: number): string => `team-${app % NAMESPACES}`

/** K3s, because its servers have no static pods. */
const node = (i: number): JsonObject => ({
  metadata: {
    name: `node-${i}`,
    uid: `node-${i}`,
    creationTimestamp: TIME,
    annotations: i < 3 ? { 'rke2.io/node-args': '["server"]' } : {},
    labels: {
      'kubernetes.io/hostname': `node-${i}`,
      ...(i < 3 && {
        'node-role.kubernetes.io/control-plane': 'true',
        'node-role.kubernetes.io/etcd': 'true',
      }),
    },
  },
  status: {
    conditions: [{ type: 'Ready', status: 'True' }],
    nodeInfo: { kubeletVersion: 'v1.34.3+k3s1' },
    // Room for one more pod, so that a drain has to try many nodes.
    allocatable: { cpu: '3100m', memory: '16Gi', pods: '110' },
  },
})

function pod(i: number): JsonObject {
  const app = i % APPS
  const id = String(i).padStart(64, '0')
  const env = times(20, (n) => ({ name: `SETTING_${n}`, value: `value-${n}-of-app-${app}` }))
  const image = `registry.example.com/${namespaceOf(app)}/app-${app}`
  const fields = env.map(({ name }) => [
    `k:{"name":"${name}"}`,
    { '.': {}, 'f:name': {}, 'f:value': {} },
  ])
  return {
    metadata: {
      name: `app-${app}-${i}`,
      namespace: namespaceOf(app),
      uid: `pod-${i}`,
      creationTimestamp: TIME,
      labels: { app: `app-${app}`, 'pod-template-hash': `7d9c${app}`, team: namespaceOf(app) },
      annotations: { 'cni.projectcalico.org/containerID': id, 'checksum/config': id },
      ownerReferences: [
        { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `app-${app}`, controller: true },
      ],
      managedFields: [{ manager: 'k3s', fieldsV1: { 'f:env': Object.fromEntries(fields) } }],
    },
    spec: {
      nodeName: `node-${i % NODES}`,
      containers: [
        {
          name: 'app',
          image,
          env,
          resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '256Mi' } },
          volumeMounts: times(4, (n) => ({ name: `config-${n}`, mountPath: `/etc/app/${n}` })),
        },
      ],
      volumes: [
        ...times(4, (n) => ({ name: `config-${n}`, configMap: { name: `app-${app}-${n}` } })),
        ...(i < LOCAL_VOLUMES
          ? [{ name: 'data', persistentVolumeClaim: { claimName: `data-${i}` } }]
          : []),
        ...(app % 2 === 0 ? [{ name: 'cache', emptyDir: {} }] : []),
      ],
      tolerations: ['not-ready', 'unreachable'].map((name) => ({
        key: `node.kubernetes.io/${name}`,
        operator: 'Exists',
        effect: 'NoExecute',
        tolerationSeconds: 300,
      })),
    },
    status: {
      phase: 'Running',
      conditions: [
        'PodReadyToStartContainers',
        'Initialized',
        'Ready',
        'ContainersReady',
        'PodScheduled',
      ].map((type) => ({ type, status: 'True', lastProbeTime: null, lastTransitionTime: TIME })),
      containerStatuses: [
        {
          name: 'app',
          image,
          imageID: `${image}@sha256:${id}`,
          containerID: `containerd://${id}`,
          state: { running: { startedAt: TIME } },
        },
      ],
    },
  }
}

/** Every tenth allows no eviction now. */
const budget = (app: number): JsonObject => ({
  metadata: { name: `app-${app}`, namespace: namespaceOf(app), generation: 1 },
  spec: { maxUnavailable: 1, selector: { matchLabels: { app: `app-${app}` } } },
  status: {
    observedGeneration: 1,
    expectedPods: PODS / APPS,
    desiredHealthy: PODS / APPS - 1,
    currentHealthy: PODS / APPS - Number(app % 10 === 0),
    disruptionsAllowed: Number(app % 10 !== 0),
  },
})

function volume(i: number): JsonObject {
  const matchExpressions = [
    { key: 'kubernetes.io/hostname', operator: 'In', values: [`node-${i % NODES}`] },
  ]
  const claimRef = { namespace: namespaceOf(i % APPS), name: `data-${i}` }
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } }
  return { metadata: { name: `volume-${i}` }, spec: { claimRef, nodeAffinity } }
}

/** About 500 KB before compression. */
function helmRelease(app: number): JsonObject {
  const manifest = JSON.stringify(times(130, pod))
  const release = JSON.stringify({ chart: { metadata: { kubeVersion: '< 1.35.0-0' } }, manifest })
  const labels = { owner: 'helm', status: 'deployed', name: `app-${app}` }
  return {
    metadata: { name: `release-${app}`, namespace: namespaceOf(app), labels },
    data: { release: btoa(gzipSync(release).toString('base64')) },
  }
}

const metrics = (): string =>
  times(
    70_000,
    (i) =>
      'apiserver_request_duration_seconds_bucket{component="apiserver",dry_run="",' +
      `group="example.com",resource="things-${i}",verb="LIST",le="0.5"} ${i}\n`,
  ).join('') +
  'apiserver_requested_deprecated_apis{group="resource.k8s.io",removed_release="1.38",' +
  'resource="deviceclasses",subresource="",version="v1beta1"} 1\n'

export const largeCluster = () => ({
  nodes: times(NODES, node),
  pods: times(PODS, pod),
  poddisruptionbudgets: times(APPS, budget),
  persistentvolumes: times(LOCAL_VOLUMES, volume),
})

export async function* measureCheck(bundle: Shipped): AsyncGenerator<Figure> {
  const secrets = times(HELM_RELEASES, helmRelease)
  const commands = await commandsOn(bundle, { ...largeCluster(), secrets }, metrics())
  try {
    const args = ['check', '--to', 'v1.35.6+k3s1', '-o', 'json']
    // The server serializes its responses during the first run.
    await commands.run(args)
    const { wallMs, cpuMs, peakMB, stdout } = await commands.run(args)
    const { findings, notChecked } = JSON.parse(stdout) as CheckResult
    const counts = [
      'BudgetExhausted',
      'EmptyDirData',
      'DeprecatedAPI',
      'ChartExcludesVersion',
      'WorkloadCannotMove',
    ].map((wanted) => findings.filter(({ code }) => code === wanted).length)
    // The API cannot tell which cgroup version a node has.
    if (
      notChecked.some(({ check }) => check !== 'cgroups') ||
      counts.join() !== [APPS / 10, APPS / 2, 1, HELM_RELEASES, APPS].join()
    )
      throw new Error(`the check is incomplete: ${JSON.stringify({ counts, notChecked })}`)
    const name = `check of ${NODES} nodes and ${PODS} pods`
    yield { name, measured: wallMs / 1000, unit: ' s', timing: 'Time', limit: 10 }
    yield { name: `${name}, CPU`, measured: cpuMs / 1000, unit: ' s CPU' }
    yield { name: `${name}, memory`, measured: peakMB, unit: ' MB', limit: 300 }
    yield { name: 'size of a pod', measured: JSON.stringify(pod(0)).length / 1000, unit: ' KB' }
  } finally {
    commands.close()
  }
}
