/** What Helm makes of the chart, compared with the manifests. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import type { Deployment, PodSpec } from '../../../src/kube/objects/types.ts'
import {
  type Manifest,
  manifestsOf,
  only,
  parseManifests,
} from '../../support/manifests/objects.ts'
import { helm, objectsWith } from './helm.ts'

const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }

const byName = (objects: readonly Manifest[]) =>
  new Map(
    objects.map((object) => [
      `${object.kind} ${object.metadata.namespace ?? ''}/${object.metadata.name}`,
      object,
    ]),
  )

/**
 * What only Helm needs: the namespace survives the release, and pods restart when their settings
 * change.
 */
const OF_HELM = /^(helm\.sh\/resource-policy|checksum\/settings)$/

const withoutHelm = (objects: readonly Manifest[]): readonly Manifest[] =>
  JSON.parse(
    JSON.stringify(objects, (key, value: unknown) => {
      if (key !== 'annotations') return value
      const left = Object.entries(value as object).filter(([name]) => !OF_HELM.test(name))
      return left.length === 0 ? undefined : Object.fromEntries(left)
    }),
  ) as readonly Manifest[]

const podWith = async (...values: readonly string[]): Promise<PodSpec> =>
  only<Deployment>(await objectsWith(values), 'Deployment').spec?.template.spec as PodSpec

const kustomized = byName(
  parseManifests(
    execFileSync('kubectl', ['kustomize', 'manifests'], { encoding: 'utf8' }),
    'kubectl kustomize',
  ),
)

test('without values, the chart has the objects that kustomize builds', async () => {
  expect(byName(withoutHelm(await objectsWith([])))).toEqual(kustomized)
})

test.each([
  ['admission', 'admission'],
  ['channel', 'channel'],
  ['kured', 'kured'],
  ['monitoring', 'monitoring'],
  ['network-policy', 'networkPolicy'],
])('with the optional part %s, it also has the objects of that part', async (part, value) => {
  const objects = byName(withoutHelm(await objectsWith([`${value}.enabled=true`])))

  expect(objects).toEqual(
    new Map([...kustomized, ...byName(manifestsOf(`manifests/components/${part}`))]),
  )
})

test.each(['anyNode=false', 'anyNode=true'])(
  "with %s, the channel's pods may run where the controller's do",
  async (value) => {
    const objects = byName(await objectsWith(['channel.enabled=true', value]))
    const [controller, channel] = ['drover', 'drover-channel'].map((name) => {
      const { spec } = objects.get(`Deployment system-upgrade/${name}`) as unknown as Deployment
      return spec?.template.spec?.affinity?.nodeAffinity
    })

    expect(channel).toBeDefined()
    expect(channel).toEqual(controller)
  },
)

test('with anyNode, the pods may run on any Linux node', async () => {
  const { affinity } = await podWith('anyNode=true')

  expect(
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms,
  ).toEqual([
    { matchExpressions: [{ key: 'kubernetes.io/os', operator: 'In', values: ['linux'] }] },
  ])
})

test('with --namespace, everything is there, and the namespace is left to its owner', async () => {
  const objects = await objectsWith(
    [
      'admission.enabled=true',
      'channel.enabled=true',
      'kured.enabled=true',
      'networkPolicy.enabled=true',
    ],
    '--namespace',
    'other',
  )
  const namespaces = new Set(objects.map(({ metadata }) => metadata.namespace))

  expect(namespaces).toEqual(new Set([undefined, 'other', 'kube-node-lease', 'kube-system']))
  expect(objects.map(({ kind }) => kind)).not.toContain('Namespace')
  expect(JSON.stringify(objects)).not.toMatch(
    /"(namespace|kubernetes\.io\/metadata\.name)":"system-upgrade"/,
  )
})

test.each([
  [[], `drover:${version}`],
  [
    ['image.repository="registry.example.com/drover"', 'image.tag="2"'],
    'registry.example.com/drover:2',
  ],
  [['image.tag="2"', `image.digest="sha256:${'0'.repeat(64)}"`], `drover@sha256:${'0'.repeat(64)}`],
  [
    ['global.cattle.systemDefaultRegistry="registry.example.com"'],
    `registry.example.com/drover:${version}`,
  ],
  [
    ['global.systemDefaultRegistry="registry.example.com"', 'image.repository="tools/drover"'],
    `registry.example.com/tools/drover:${version}`,
  ],
  [
    [
      'global.systemDefaultRegistry="registry.example.com"',
      'image.repository="localhost:5000/drover"',
    ],
    `localhost:5000/drover:${version}`,
  ],
])('%j gives the image %s', async (values, image) => {
  expect((await podWith(...values)).containers[0]?.image).toBe(image)
})

test('other values reach the pods and the settings', async () => {
  const objects = await objectsWith([
    'imagePullSecrets=["registry"]',
    'hostNetwork=true',
    'tolerations=[{"key":"own","operator":"Exists"}]',
    'env=[{"name":"HTTPS_PROXY","value":"http://proxy.example.com"}]',
    'settings={"SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH":10000000,"DROVER_KSTATUS":false,"SYSTEM_UPGRADE_JOB_PRIVILEGED":null}',
    'admission={"enabled":true,"images":["registry.example.com/rke2-upgrade"],"exceptions":["os-patch"]}',
  ])
  const pod = only<Deployment>(objects, 'Deployment').spec?.template.spec
  const { data } = only<{ data: object }>(objects, 'ConfigMap')
  const policy = JSON.stringify(only(objects, 'ValidatingAdmissionPolicy', 'drover-plan-images'))

  expect(pod).toMatchObject({
    imagePullSecrets: [{ name: 'registry' }],
    hostNetwork: true,
    dnsPolicy: 'ClusterFirstWithHostNet',
  })
  // Otherwise a new pod would wait for ever for the port of an old one.
  expect(only<Deployment>(objects, 'Deployment').spec?.strategy).toEqual({
    rollingUpdate: { maxSurge: 0, maxUnavailable: 1 },
  })
  expect(pod?.tolerations).toContainEqual({ key: 'own', operator: 'Exists' })
  expect(pod?.containers[0]?.env).toContainEqual({
    name: 'HTTPS_PROXY',
    value: 'http://proxy.example.com',
  })
  expect(data).toMatchObject({
    SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: '10000000',
    DROVER_KSTATUS: 'false',
  })
  expect(data).not.toHaveProperty('SYSTEM_UPGRADE_JOB_PRIVILEGED')
  expect(policy).toContain(String.raw`[\n  \"registry.example.com/rke2-upgrade\"\n]`)
  expect(policy).toContain(String.raw`object.metadata.name in [\"os-patch\"]`)
})

test('the packed chart of a release has the same objects', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'drover-chart-'))
  try {
    execFileSync(process.execPath, ['tools/task.js', 'release', '--allow-dirty', '--out', folder], {
      stdio: 'ignore',
    })
    const text = await helm([
      'template',
      'drover',
      join(folder, `drover-${version}.tgz`),
      '--include-crds',
      '--no-hooks',
    ])
    expect(byName(parseManifests(text, 'drover.tgz').filter((object) => object !== null))).toEqual(
      byName(await objectsWith([])),
    )
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("kured's lock is where the settings say", async () => {
  const objects = await objectsWith([
    'kured.enabled=true',
    'settings.DROVER_KURED="reboots/my-kured"',
  ])

  expect(only(objects, 'Role', 'drover-kured')).toMatchObject({
    metadata: { namespace: 'reboots' },
    rules: [{ resourceNames: ['my-kured'] }],
  })
  expect(only(objects, 'RoleBinding', 'drover-kured')).toMatchObject({
    metadata: { namespace: 'reboots' },
  })
})

test('the channel reads the contexts of its Secret, and may only list Plans', async () => {
  const objects = await objectsWith([
    'channel={"enabled":true,"contexts":"a-*: \\"b\\"","tolerate":2}',
    'imagePullSecrets=["registry"]',
  ])
  const args = ['--kubeconfig=/etc/drover-ring/kubeconfig', '--context=a-*: "b"', '--tolerate=2']

  expect(only(objects, 'Deployment', 'drover-channel')).toMatchObject({
    spec: {
      template: {
        spec: {
          imagePullSecrets: [{ name: 'registry' }],
          containers: [{ args: expect.arrayContaining(args) }],
        },
      },
    },
  })
  expect(only(objects, 'Role', 'drover-channel')).toMatchObject({
    rules: [{ resources: ['plans'], verbs: ['list'] }],
  })
})

test('lint finds nothing, with every part', async () => {
  const parts = ['admission', 'channel', 'kured', 'monitoring', 'networkPolicy'].flatMap((part) => [
    '--set',
    `${part}.enabled=true`,
  ])

  expect(await helm(['lint', '--strict', 'charts/drover', ...parts])).toContain('0 chart(s) failed')
})

describe('a value that cannot be right is refused, with its name', () => {
  test.each([
    ['replica=3', /'replica' not allowed|replica is not allowed/],
    ['replicas="two"', /\breplicas\b.*integer/],
    ['image.digest="latest"', /\bdigest\b.*sha256/],
    ['settings.DROVER_STALED_AFTER="2h"', /DROVER_STALED_AFTER/],
    ['settings.DROVER_STALLED_AFTER="2 hours"', /DROVER_STALLED_AFTER.*pattern/],
    ['settings.DROVER_KSTATUS="maybe"', /DROVER_KSTATUS.*true/],
    ['admission.images=["a\'b"]', /images.*pattern/],
  ])('%s', async (value, message) => {
    await expect(objectsWith([value])).rejects.toThrow(message)
  })
})

test('the chart refuses Kubernetes 1.24, and accepts 1.25 with the suffix of any distribution', async () => {
  await expect(objectsWith([], '--kube-version', 'v1.24.17+rke2r1')).rejects.toThrow('kubeVersion')
  for (const accepted of ['v1.25.0+rke2r1', 'v1.25.16+k3s4', 'v1.25.0-rc1+k3s1']) {
    expect(await objectsWith([], '--kube-version', accepted)).not.toEqual([])
  }
})
