/** Drains that cannot end, or that take a workload down. */
import { describe, expect, test } from '@jest/globals'
import {
  agentPlan,
  apart,
  budget,
  checkOf,
  claiming,
  node,
  owner,
  pod,
  policy,
  server,
  volume,
} from './fixed-cluster.ts'
import { found } from '../../../support/check/kit.ts'

const HOSTNAME = 'kubernetes.io/hostname'
const ON_A1 = { nodeSelector: { [HOSTNAME]: 'a1' } }
const requesting = (requests: object) => ({ containers: [{ resources: { requests } }] })
const matching = (operator: string, values: string[]) => ({
  affinity: {
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: 'disks', operator, values }] }],
      },
    },
  },
})

const nodes = (a2: object = {}) => [
  server('s1'),
  node('a1', { labels: { disks: '4', zone: 'a' }, allocatable: { cpu: '4', pods: '9', gpu: '1' } }),
  node('a2', { labels: { disks: '1', zone: 'a' }, allocatable: { cpu: '1', pods: '9' }, ...a2 }),
  // Without a node that could run pods, the drain is skipped.
  ...('taints' in a2 ? [node('a3', { allocatable: { pods: '0' } })] : []),
]

const drainOf = async (changes: Parameters<typeof checkOf>[0]) =>
  found(await checkOf({ '/nodes': nodes(), ...changes }), 'drain')

describe('two replicas on one node, under a budget with room for one', () => {
  const run = (spec: object, a2: object = {}, more = {}) =>
    checkOf({
      '/nodes': nodes(a2),
      '/pods': [pod('web', 'a1', spec), pod('web', 'a1', spec)],
      '/poddisruptionbudgets': [budget('web', 2, 1)],
      '/persistentvolumes': [volume('local', HOSTNAME, 'a1'), volume('zonal', 'zone', 'a')],
      ...more,
    })
  const GPU = { taints: [{ key: 'gpu', effect: 'NoSchedule' }] }

  test.each<[string, string, object, object]>([
    ['node selector or affinity', 'error', ON_A1, {}],
    ['volume is bound to the node', 'error', claiming('local'), {}],
    ['node selector or affinity', 'warning', matching('Gt', ['2']), {}],
    ['node selector or affinity', 'warning', matching('NotIn', ['1']), { labels: { disks: '1' } }],
    ['does not tolerate the taints', 'warning', { nodeSelector: { zone: 'a' } }, GPU],
    ['room for its requests', 'warning', requesting({ cpu: '1100m' }), {}],
    ['room for its requests', 'warning', requesting({ gpu: '1' }), {}],
  ])('cannot move because of "%s": %s', async (why, severity, spec, a2) => {
    const result = await run({ tolerations: [], ...spec }, a2)
    expect(found(result, 'drain').toSorted()).toEqual(
      [
        `${severity} BudgetCannotRecover PodDisruptionBudget/shop/web`,
        'warning WorkloadCannotMove StatefulSet/shop/web',
      ].toSorted(),
    )
    const { message } = result.findings.find(({ code }) => code === 'BudgetCannotRecover') ?? {}
    expect(message).toMatch(/the drain of a1 cannot end.* lets 1 pod go, but 2 there cannot move/)
    // The server is excluded last, by its taint.
    expect(message).toMatch(why.includes('selector') ? /selector|taints/ : why)
  })

  test.each<[string, object, object]>([
    ['nothing', {}, {}],
    ['a volume of the zone', claiming('zonal'), {}],
    ['a volume that every node reaches', claiming('shared'), {}],
    ['a tolerated taint', { tolerations: [{ key: 'gpu', operator: 'Exists' }] }, GPU],
    [
      'a taint that passes',
      {},
      { taints: [{ key: 'a.io/agent-not-ready', effect: 'NoSchedule' }] },
    ],
    ['requests that just fit', requesting({ cpu: '500m' }), {}],
    ['requests, with a priority', { ...requesting({ cpu: '2' }), priority: 1000 }, {}],
    [
      'its node, whose cordon it tolerates',
      { ...ON_A1, tolerations: [{ operator: 'Exists' }] },
      {},
    ],
  ])('can move if it needs %s', async (_what, spec, a2) => {
    expect(found(await run(spec, a2), 'drain')).toEqual([])
  })

  test('the first takes the room of the second', async () => {
    expect(found(await run(requesting({ cpu: '600m' })), 'drain')).toEqual([
      'info WorkloadCannotMove StatefulSet/shop/web',
    ])
  })

  test.each<[string, object, string[]]>([
    ['without a drain', { '/plans': [agentPlan({ drain: undefined })] }, []],
    [
      'with a rule that skips them',
      {
        '/rolloutpolicies': [policy({ drain: { rules: [{ podSelector: {}, behavior: 'Skip' }] } })],
      },
      [],
    ],
    [
      'with deletions',
      { '/plans': [agentPlan({ drain: { disableEviction: true } })] },
      ['warning WorkloadCannotMove StatefulSet/shop/web'],
    ],
  ])('%s, the budget does not matter', async (_what, more, expected) => {
    expect(found(await run(ON_A1, {}, more), 'drain')).toEqual(expected)
  })
})

test('the only pod of a Deployment is named with its local volume', async () => {
  const web = pod('web', 'a1', claiming('data'), owner('apps/v1', 'ReplicaSet', 'web-7d9c'))
  Object.assign(web.metadata.labels, { 'pod-template-hash': '7d9c' })
  const { findings } = await checkOf({
    '/pods': [web],
    '/persistentvolumes': [volume('data', 'topology.topolvm.io/node', 'a1')],
  })
  expect(findings.find(({ check }) => check === 'drain')).toMatchObject({
    severity: 'warning',
    message:
      'Deployment shop/web is down while a1 is drained, because its volume is bound to the node',
    fix: expect.stringContaining('--in-place'),
  })
})

test('volumes that cannot be read leave the check incomplete', async () => {
  const forbidden = { status: 403, body: { reason: 'Forbidden', message: 'no' } }
  const unchecked = async (spec: object) =>
    (
      await checkOf({ '/pods': [pod('web', 'a1', spec)], '/persistentvolumes': forbidden })
    ).notChecked
      .filter(({ check }) => check === 'drain')
      .map(({ message }) => message)
  expect(await unchecked(claiming('data'))).toEqual([expect.stringContaining('PersistentVolumes')])
  expect(await unchecked({})).toEqual([])
})

test('one replica on each node is no reason to warn', async () => {
  expect(
    await drainOf({
      '/pods': ['a1', 'a2'].map((name) => pod('db', name, apart('db'))),
      '/poddisruptionbudgets': [budget('db', 2, 1)],
    }),
  ).toEqual(['info WorkloadCannotMove StatefulSet/shop/db'])
})

test("neither is a node's own helper, a Job, or a pod under an operator's budget", async () => {
  const ceph = { ownerReferences: owner('ceph.rook.io/v1', 'CephCluster', 'ceph') }
  expect(
    await drainOf({
      '/pods': [
        pod('crashcollector-a1', 'a1', ON_A1),
        pod('backup', 'a1', ON_A1, owner('batch/v1', 'Job', 'backup')),
        pod('osd', 'a1', ON_A1),
        pod('osd', 'a1', ON_A1),
      ],
      '/poddisruptionbudgets': [budget('osd', 6, 5, ceph)],
    }),
  ).toEqual([])
})

describe('a budget that allows nothing', () => {
  const CNPG = owner('postgresql.cnpg.io/v1', 'Cluster', 'db')
  const named = { drain: { freedByOperator: [{ matchLabels: { app: 'db' } }] } }
  test.each<[string, string, object[], object, object[]]>([
    ['nobody', 'error BudgetNeverAllows', [pod('db', 'a1')], {}, []],
    ['an operator', 'warning BudgetOfOperator', [pod('db', 'a1')], { ownerReferences: CNPG }, []],
    ['an operator that a policy names', 'info BudgetOfOperator', [pod('db', 'a1')], {}, [named]],
    [
      'an operator that runs the pod',
      'info BudgetOfOperator',
      [pod('db', 'a1', {}, owner('example.com/v1', 'Broker', 'db'))],
      { ownerReferences: owner('example.com/v1', 'Queue', 'db') },
      [],
    ],
    [
      'nobody, although an operator runs the pod',
      'error BudgetNeverAllows',
      [pod('db', 'a1', {}, owner('apps.kruise.io/v1alpha1', 'CloneSet', 'db'))],
      {},
      [],
    ],
    [
      'CloudNativePG, with a replica on the same node only',
      'error BudgetNeverAllows',
      [pod('db', 'a1', {}, CNPG), pod('replica', 'a1', {}, CNPG)],
      { ownerReferences: CNPG },
      [],
    ],
  ])('and is managed by %s: %s', async (_who, expected, pods, metadata, policies) => {
    expect(
      await drainOf({
        '/pods': pods,
        '/poddisruptionbudgets': [budget('db', 1, 1, metadata)],
        '/rolloutpolicies': policies.map(policy),
      }),
    ).toEqual([`${expected} PodDisruptionBudget/shop/db`])
  })

  test('because Kubernetes cannot evaluate it', async () => {
    const message = 'rayclusters.ray.io does not implement the scale subresource'
    const failed = budget('ray', 0, 0, { ownerReferences: owner('ray.io/v1', 'RayCluster', 'ray') })
    Object.assign(failed.status, {
      conditions: [{ type: 'DisruptionAllowed', status: 'False', reason: 'SyncFailed', message }],
    })
    const { findings } = await checkOf({
      '/pods': [pod('ray', 'a1')],
      '/poddisruptionbudgets': [failed],
    })
    expect(findings[0]).toMatchObject({
      code: 'BudgetSyncFailed',
      severity: 'error',
      message: expect.stringContaining(message),
    })
  })
})

test.each([
  ['ToBeDeletedByClusterAutoscaler', 'warning'],
  ['karpenter.sh/disrupted', 'warning'],
  ['node.cilium.io/agent-not-ready', 'warning'],
  ['cni.istio.io/not-ready', 'warning'],
  ['node.cloudprovider.kubernetes.io/shutdown', 'warning'],
  ['example.com/warming-up', 'warning'],
  ['example.com/gpu', 'error'],
  ['node.kubernetes.io/out-of-service', 'error'],
])('the taint %s is a %s', async (key, severity) => {
  const result = await checkOf({
    '/nodes': [node('a1', { taints: [{ key, effect: 'NoSchedule' }] })],
    '/plans': [agentPlan({})],
    '/rolloutpolicies': [policy({ temporaryTaints: ['example.com/warming-up'] })],
  })
  expect(found(result, 'nodes')).toEqual([`${severity} UntoleratedTaint Node/a1`])
})
